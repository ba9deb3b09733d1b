/** Reads a state file with its logs and its history, and merges them into a protocol machine. Changes no file. */

import { type Disk, exists } from "@hearsay/node/disk/disk";
import { StateError } from "../../protocol/config/errors.ts";
import type { ReplicatedState } from "../../protocol/replicated-state.ts";
import { mergeGenerations, type SavedGeneration, type SavedTable } from "./generation-lines.ts";
import { HistoryFile } from "./history-file.ts";
import { readKeyLog } from "./key-log.ts";
import { readStateFile, stateFileError } from "./state-file.ts";
import { followLink, keyLogPath, type StatePaths, tableLogPath } from "./state-paths.ts";
import type { LogDamage, LogFormat } from "./table-log.ts";

/** Receives each loss of data as a log line. */
type OnLoss = (fields: object, message: string) => void;

export class SavedData {
  /** Generation of the run that saved the state file. */
  generation = 0;
  /** Time of the latest save or logged key: wall-clock ms. */
  savedMs = 0;
  /** Whether an earlier run has warned of the history file. */
  hadHistory = false;
  readonly history: HistoryFile;
  /** Files with data that was not loaded. They must be kept under a second name before they are replaced. */
  readonly damaged: string[] = [];
  /** The files beside a link to the state file. They must be removed when the state file has their data. */
  readonly leftovers: string[] = [];
  readonly #path: string;
  readonly #disk: Disk;
  readonly #onLoss: OnLoss;
  /** The files with keys. */
  readonly #keyFiles: string[] = [];
  /** The history files that exist. */
  readonly #histories: HistoryFile[] = [];
  #snapshots: readonly Uint8Array[] = [];
  #lives: readonly SavedGeneration[] = [];
  /** Number of generations that the history files should have. */
  #historySize = 0;

  /** @throws NodeError STATE_FILE */
  static async read(
    { path, linkPath }: StatePaths,
    logFormat: LogFormat,
    disk: Disk,
    onLoss: OnLoss,
  ): Promise<SavedData> {
    const data = new SavedData(path, disk, onLoss);
    const hasStateFile = await data.#readStateFile(path);
    if (linkPath !== undefined) await data.#readBesideLink(linkPath, hasStateFile, logFormat);
    await data.#readLogs(path, logFormat);
    await data.#readHistory(data.history, hasStateFile);
    return data;
  }

  private constructor(path: string, disk: Disk, onLoss: OnLoss) {
    this.#path = path;
    this.#disk = disk;
    this.#onLoss = onLoss;
    this.history = new HistoryFile(path, disk);
  }

  /**
   * @param expiryMs see `ReplicatedState.restoreShared`
   * @throws NodeError STATE_FILE
   */
  mergeKeys(state: ReplicatedState, now: number, expiryMs: number): void {
    const { drops } = state.counters;
    const countRefused = () => (drops.get("too-many-keys") ?? 0) + (drops.get("too-many-bytes") ?? 0);
    const refusedBefore = countRefused();
    try {
      for (const snapshot of this.#snapshots) state.restoreShared(snapshot, now, expiryMs);
    } catch (error) {
      if (!(error instanceof StateError)) throw error;
      // The checksum is correct, so the file was written with other settings.
      const { maxValueBytes } = state.config;
      const problem = `cannot be loaded: ${error.message}; check whether it contains values larger than state.maxValueBytes (${maxValueBytes})`;
      throw stateFileError(this.#path, problem, error);
    }
    if (countRefused() === refusedBefore) return;
    this.#warn(
      this.#path,
      "exceeds state.maxSharedKeys or state.maxSharedBytes: some shared keys could not be restored",
    );
    this.damaged.push(...this.#keyFiles);
  }

  mergeCounters(table: SavedTable): void {
    let refused = 0;
    for (const history of this.#histories) refused += mergeGenerations(table, history.take());
    refused += mergeGenerations(table, this.#lives);
    this.#checkHistory();
    const cause = "earlier records of the same run are missing, or the counter table is full";
    if (refused > 0) this.#onLoss({ refused }, `stateFile: skipped ${refused} saved counter records: ${cause}`);
  }

  /** Resolves to whether the file exists. */
  async #readStateFile(path: string): Promise<boolean> {
    const saved = await readStateFile(path, this.#disk);
    if (saved === undefined) return false;
    if (saved.damage !== undefined) {
      this.#warn(path, saved.damage);
      this.damaged.push(path);
    }
    this.generation = Math.max(this.generation, saved.generation);
    this.hadHistory ||= saved.hadHistory === true;
    this.#historySize += saved.history ?? 0;
    this.#addKeys(path, saved.shared ? [saved.shared] : [], saved.savedMs);
    this.#lives = this.#lives.concat(saved.lives);
    return true;
  }

  async #readLogs(statePath: string, logFormat: LogFormat): Promise<void> {
    const keys = await readKeyLog(keyLogPath(statePath), this.#disk);
    const log = await logFormat.read(tableLogPath(statePath), this.#disk);
    this.#checkLog(keys);
    this.#checkLog(log);
    this.#addKeys(keys.path, keys.snapshots, keys.savedMs);
    this.#lives = this.#lives.concat(log.generations);
  }

  async #readHistory(history: HistoryFile, hasStateFile: boolean): Promise<void> {
    if (await history.read(hasStateFile)) this.#histories.push(history);
    if (history.orphanPath === undefined) return;
    const kept = JSON.stringify(history.orphanPath);
    const problem = `has no matching state file and was moved to ${kept}; to recover its counts, restore both files`;
    this.#warn(history.path, problem);
  }

  /** Beyond the zone, the state file itself can be there, too. */
  async #readBesideLink(linkPath: string, hasStateFile: boolean, logFormat: LogFormat): Promise<void> {
    const disk = this.#disk;
    const isOtherFile = (await followLink(linkPath, disk)) !== this.#path;
    const hasOtherFile = isOtherFile && (await this.#readStateFile(linkPath));
    await this.#readLogs(linkPath, logFormat);
    const paths = [...(hasOtherFile ? [linkPath] : []), keyLogPath(linkPath), tableLogPath(linkPath)];
    if (hasStateFile || hasOtherFile) {
      const history = new HistoryFile(linkPath, disk);
      await this.#readHistory(history, true);
      paths.push(history.path);
    }
    for (const path of paths) if (await exists(path, disk)) this.leftovers.push(path);
  }

  #addKeys(path: string, snapshots: readonly Uint8Array[], savedMs: number): void {
    this.savedMs = Math.max(this.savedMs, savedMs);
    this.#snapshots = this.#snapshots.concat(snapshots);
    if (snapshots.length > 0) this.#keyFiles.push(path);
  }

  /** To be called after the history files were merged. */
  #checkHistory(): void {
    const missing = this.#histories.reduce((rest, { size }) => rest - size, this.#historySize);
    const damaged = this.#histories.find(({ isDamaged }) => isDamaged);
    if (missing <= 0 && !damaged) return;
    const found = damaged ?? this.#histories[0];
    const count = missing > 0 ? `${missing} of ${this.#historySize}` : "some";
    const problem = `is ${found ? "corrupt" : "missing"}: ${count} counter records could not be loaded; restore this file together with the state file`;
    this.#warn((found ?? this.history).path, problem);
    if (found) this.damaged.push(found.path);
  }

  #checkLog({ path, lostBytes, isDamaged }: LogDamage): void {
    if (lostBytes === 0) return;
    const problem = isDamaged
      ? `is corrupt: skipped ${lostBytes} bytes of invalid records`
      : `is truncated: discarded an incomplete record of ${lostBytes} bytes at the end`;
    this.#warn(path, problem, { lostBytes });
    if (isDamaged) this.damaged.push(path);
  }

  #warn(file: string, problem: string, fields = {}): void {
    this.#onLoss({ file, ...fields }, stateFileError(file, problem).message);
  }
}
