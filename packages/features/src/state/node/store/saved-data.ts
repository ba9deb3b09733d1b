/** Reads a state file with its logs and its history, and merges them into a protocol machine. Changes no file. */

import type { Disk } from "@hearsay/node/disk/disk";
import { StateError } from "../../protocol/config/errors.ts";
import type { ReplicatedState } from "../../protocol/replicated-state.ts";
import { mergeGenerations, type SavedGeneration, type SavedTable } from "./generation-lines.ts";
import { HistoryFile } from "./history-file.ts";
import { readKeyLog } from "./key-log.ts";
import { readStateFile, stateFileError } from "./state-file.ts";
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
  readonly #path: string;
  readonly #disk: Disk;
  readonly #onLoss: OnLoss;
  #snapshots: readonly Uint8Array[] = [];
  #lives: readonly SavedGeneration[] = [];
  /** Number of generations that the history file should have. */
  #historySize = 0;

  /** @throws NodeError STATE_FILE */
  static async read(path: string, logFormat: LogFormat, disk: Disk, onLoss: OnLoss): Promise<SavedData> {
    const data = new SavedData(path, disk, onLoss);
    await data.#read(logFormat);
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
    this.damaged.push(...[this.#path, keyLogPath(this.#path)].filter((path) => this.#disk.sync.exists(path)));
  }

  mergeCounters(table: SavedTable): void {
    const { history } = this;
    const refused = mergeGenerations(table, history.take()) + mergeGenerations(table, this.#lives);
    const missing = this.#historySize - history.size;
    if (missing > 0 || history.isDamaged) {
      const exists = this.#disk.sync.exists(history.path);
      const count = missing > 0 ? `${missing} of ${this.#historySize}` : "some";
      const problem = `is ${exists ? "corrupt" : "missing"}: ${count} counter records could not be loaded; restore this file together with the state file`;
      this.#warn(history.path, problem);
      if (exists) this.damaged.push(history.path);
    }
    const cause = "earlier records of the same run are missing, or the counter table is full";
    if (refused > 0) this.#onLoss({ refused }, `stateFile: skipped ${refused} saved counter records: ${cause}`);
  }

  async #read(logFormat: LogFormat): Promise<void> {
    const [path, disk, history] = [this.#path, this.#disk, this.history];
    const saved = await readStateFile(path, disk);
    const keys = await readKeyLog(keyLogPath(path), disk);
    const log = await logFormat.read(tableLogPath(path), disk);
    await history.read(saved !== undefined);
    if (history.orphanPath) {
      const kept = JSON.stringify(history.orphanPath);
      const problem = `has no matching state file and was moved to ${kept}; to recover its counts, restore both files`;
      this.#warn(history.path, problem);
    }
    if (saved?.damage !== undefined) {
      this.#warn(path, saved.damage);
      this.damaged.push(path);
    }
    this.#checkLog(keys);
    this.#checkLog(log);
    this.generation = saved?.generation ?? 0;
    this.savedMs = Math.max(saved?.savedMs ?? 0, keys.savedMs);
    this.hadHistory = saved?.hadHistory === true;
    this.#snapshots = [...(saved?.shared ? [saved.shared] : []), ...keys.snapshots];
    this.#lives = [...(saved?.lives ?? []), ...log.generations];
    this.#historySize = saved?.history ?? 0;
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

export const keyLogPath = (statePath: string) => `${statePath}.keys`;
export const tableLogPath = (statePath: string) => `${statePath}.log`;
