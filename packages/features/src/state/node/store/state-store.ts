/**
 * Saves the shared keys and counters of a node across restarts: reads `stateFile` (state-file.ts) and its log (table-log.ts)
 * at the start, and updates them.
 */

import { resolve } from "node:path";
import type { Logger } from "@hearsay/node/api/api";
import { NodeError } from "@hearsay/node/api/errors";
import type { Disk } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { isDiskTrouble } from "@hearsay/node/disk/replace-file";
import { ConditionLog, duration } from "@hearsay/node/log/condition-log";
import { rootCause } from "@hearsay/node/log/data-troubles";
import type { Host } from "@hearsay/node/port/feature";
import { Alarm } from "@hearsay/node/time/alarm";
import { within } from "@hearsay/node/time/pause";
import type { TimeSource } from "@hearsay/node/time/scheduler";
import { StateError } from "../../protocol/config/errors.ts";
import { clockBehindFile } from "../../protocol/model/clock-doubt.ts";
import type { ReplicatedState } from "../../protocol/replicated-state.ts";
import { mergeGenerations, type SavedGeneration, type SavedTable } from "./generation-lines.ts";
import { HistoryFile } from "./history-file.ts";
import { keepDamagedFile, readStateFile, stateFileError, writerOfStateFile, writeStateFile } from "./state-file.ts";
import type { LogFormat, TableLog } from "./table-log.ts";

/** Longest time that closing a node waits for the disk: ms. */
const DISK_TIMEOUT_MS = 5000;

/** The functions of the protocol machine that this file uses. */
export interface StoredMachine {
  readonly state: ReplicatedState;
  readonly counters: SavedTable;
}

interface SavedData {
  /** Time of the save: wall-clock ms. */
  readonly savedMs: number;
  readonly shared: Uint8Array | undefined;
  readonly lives: readonly SavedGeneration[];
  readonly history: HistoryFile;
  /** Number of generations that the history file should have. */
  readonly historySize: number;
  /** Damaged files, which are kept under a second name before they are replaced. */
  readonly damaged: string[];
  /** The losses that `open` has found and logged. */
  readonly losses: readonly string[];
  readonly hadHistory: boolean;
}

export class StateStore {
  /** Generation of the run that saved the file. Each later run of this node has a higher one. */
  readonly lastGeneration: number;
  #highestGeneration = 0;
  readonly #disk: Disk;
  readonly #time: TimeSource;
  readonly #path: string;
  readonly #intervalMs: number;
  readonly #logger: Logger | undefined;
  readonly #conditions: ConditionLog;
  readonly #logPath: string;
  readonly #logFormat: LogFormat;
  readonly #history: HistoryFile;
  #savedData: SavedData | undefined;
  #machine: StoredMachine | undefined;
  #host: Pick<Host, "troubles" | "warn"> | undefined;
  /** Whether this run or an earlier one has warned of the history file. */
  #hadHistory: boolean;
  /** Whether a write has failed since the last save. */
  #isFailing = false;
  /** Undefined until the state file was written for the first time. If the disk is full, that can be long after the start. */
  #log: TableLog | undefined;
  #beginning: Promise<void> | undefined;
  readonly #nextSave: Alarm;
  #savedChecksum = "";
  /** Time of the restored file: wall-clock ms. */
  #savedMs = 0;
  #chain: Promise<void> = Promise.resolve();
  #queued: Promise<void> | undefined;
  #closed: Promise<void> | undefined;

  /**
   * Reads the files. Undefined without `stateFile`.
   * @throws NodeError STATE_FILE; nothing was changed
   */
  static async open(
    settings: { readonly file: string | undefined; readonly saveIntervalMs: number } | undefined,
    logFormat: LogFormat,
    logger: Logger | undefined,
    disk: Disk,
    time: TimeSource,
  ): Promise<StateStore | undefined> {
    if (settings?.file === undefined) return undefined;
    // An absolute path, because the process may change its working directory.
    const path = resolve(settings.file);
    const saved = await readStateFile(path, disk);
    const log = await logFormat.read(`${path}.log`, disk);
    const history = new HistoryFile(path, disk);
    await history.read(saved !== undefined);
    const damaged: string[] = [];
    const losses: string[] = [];
    const warn = (file: string, problem: string, fields = {}) => {
      const { message } = stateFileError(file, problem);
      logger?.warn({ file, ...fields }, message);
      losses.push(message);
    };
    if (history.orphanPath) {
      const kept = JSON.stringify(history.orphanPath);
      warn(
        history.path,
        `has no matching state file and was moved to ${kept}; to recover its counts, restore both files`,
      );
    }
    if (saved?.damage !== undefined) {
      warn(path, saved.damage);
      damaged.push(path);
    }
    if (log.lostBytes > 0) {
      const what = log.isDamaged
        ? `is corrupt: skipped ${log.lostBytes} bytes of invalid records`
        : `is truncated: discarded an incomplete record of ${log.lostBytes} bytes at the end`;
      warn(log.path, what, { lostBytes: log.lostBytes });
      if (log.isDamaged) damaged.push(log.path);
    }
    const savedData = {
      savedMs: saved?.savedMs ?? 0,
      shared: saved?.shared,
      lives: [...(saved?.lives ?? []), ...log.generations],
      history,
      historySize: saved?.history ?? 0,
      damaged,
      losses,
      hadHistory: saved?.hadHistory === true,
    };
    return new StateStore(
      path,
      logFormat,
      settings.saveIntervalMs,
      savedData,
      saved?.generation ?? 0,
      logger,
      disk,
      time,
    );
  }

  private constructor(
    path: string,
    logFormat: LogFormat,
    intervalMs: number,
    savedData: SavedData,
    lastGeneration: number,
    logger: Logger | undefined,
    disk: Disk,
    time: TimeSource,
  ) {
    this.#disk = disk;
    this.#time = time;
    this.#nextSave = new Alarm(time);
    this.lastGeneration = lastGeneration;
    this.#path = path;
    this.#logPath = `${path}.log`;
    this.#logFormat = logFormat;
    this.#intervalMs = intervalMs;
    this.#savedData = savedData;
    this.#history = savedData.history;
    this.#hadHistory = savedData.hadHistory;
    this.#logger = logger;
    this.#conditions = new ConditionLog(logger, () => time.now());
  }

  /**
   * Restores the saved data in the protocol machine before the machine starts, then writes the files of this run.
   * @throws NodeError STATE_FILE
   */
  async begin(machine: StoredMachine, now: number, host?: Pick<Host, "troubles" | "warn">): Promise<void> {
    const { damaged, losses } = this.#savedData!;
    this.#host = host;
    for (const message of losses) host?.troubles.report({ code: "state-file", message });
    this.#restore(machine, now);
    // Only a machine with all saved data may replace the file.
    this.#machine = machine;
    for (const path of damaged) await this.#keepDamaged(path);
    try {
      await this.#beginFiles();
    } catch (error) {
      // Until the disk can be written again, the old files remain, and `counted` and `save` reject.
      if (!isDiskTrouble(error)) throw error;
      this.#report(error);
    }
    if (!this.#closed) this.#saveLater();
  }

  #saveLater(): void {
    this.#nextSave.set(this.#intervalMs, () => this.#saveChanges());
  }

  /** Writes the state file first: it includes the log of the last run, which is then emptied. */
  #beginFiles(): Promise<void> {
    this.#beginning ??= this.#doBegin().finally(() => {
      this.#beginning = undefined;
    });
    return this.#beginning;
  }

  async #doBegin(): Promise<void> {
    await this.save();
    if (this.#log !== undefined) return;
    try {
      this.#log = this.#logFormat.begin(this.#logPath, this.#machine!.counters, {
        disk: this.#disk,
        now: () => this.#time.now(),
        problem: (error) => this.#report(error),
        requireOwnership: () => this.#requireOwnership(),
      });
    } catch (error) {
      throw stateFileError(this.#logPath, `cannot be written: ${fileProblem(error)}`, error);
    }
  }

  async #keepDamaged(path: string): Promise<void> {
    try {
      const kept = await keepDamagedFile(path, this.#disk);
      this.#logger?.warn({ file: kept }, `stateFile: the corrupt file was saved as ${JSON.stringify(kept)}`);
    } catch (error) {
      this.#report(stateFileError(path, `cannot be backed up: ${fileProblem(error)}`, error));
    }
  }

  /**
   * Resolves when all additions to counters until now survive the end of this process.
   * @throws NodeError STATE_FILE
   */
  async counted(): Promise<void> {
    if (this.#log === undefined && this.#machine !== undefined) return this.#beginFiles();
    try {
      await this.#log?.commit();
    } catch (error) {
      this.#onFailure(stateFileError(this.#logPath, `cannot be written: ${fileProblem(error)}`, error));
      throw stateFileError(
        this.#logPath,
        `does not include the counter update: ${fileProblem(error)}; the update was still applied, so do not retry it`,
        error,
      );
    }
  }

  /**
   * Resolves when the present state, or a slightly later one, is on the disk.
   * @throws NodeError STATE_FILE
   */
  save(): Promise<void> {
    this.#queued ??= this.#do(() => {
      this.#queued = undefined;
      return this.#write().catch((error: unknown) => {
        // Without a log the start has failed, and has reported that.
        if (this.#log) this.#onFailure(error);
        throw error;
      });
    });
    return this.#queued;
  }

  /** Saves the state and closes the files. Resolves when that is done or has failed. Further calls return the same promise. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    this.#nextSave.clear();
    try {
      // The log comes first, because it is short and its additions were confirmed to callers. If that fails, the state file may
      // still save them.
      this.#closeLog();
      if (!this.#machine) return;
      await within(this.#time, DISK_TIMEOUT_MS, this.save(), () => {
        throw stateFileError(this.#path, `could not be flushed to disk within ${DISK_TIMEOUT_MS} ms`);
      });
    } catch (error) {
      this.#report(error instanceof NodeError ? error : stateFileError(this.#path, String(error), error));
    }
  }

  #closeLog(): void {
    try {
      this.#log?.close();
    } catch (error) {
      this.#report(stateFileError(this.#logPath, `could not be flushed to disk: ${fileProblem(error)}`, error));
    }
  }

  #restore(machine: StoredMachine, now: number): void {
    const { savedMs, shared, lives, history, historySize, damaged } = this.#savedData!;
    this.#savedData = undefined;
    this.#savedMs = savedMs;
    // Some computers have a wrong clock until they have contacted a time server. This node's own keys would then seem to come
    // from the future, and would be refused and lost.
    machine.state.setWallClock(Math.max(this.#time.wallNow(), savedMs), now);
    try {
      if (shared) machine.state.restoreShared(shared, now, this.#time.wallNow());
    } catch (error) {
      if (!(error instanceof StateError)) throw error;
      // The checksum is correct, so the file was written with other settings.
      const { maxValueBytes } = machine.state.config;
      const problem = `cannot be loaded: ${error.message}; check whether it contains values larger than state.maxValueBytes (${maxValueBytes})`;
      throw stateFileError(this.#path, problem, error);
    }
    if (machine.state.counters.drops.has("too-many-keys") || machine.state.counters.drops.has("too-many-bytes")) {
      const problem = "exceeds state.maxSharedKeys or state.maxSharedBytes: some shared keys could not be restored";
      this.#warnOfLoss({ file: this.#path }, stateFileError(this.#path, problem).message);
      damaged.push(this.#path);
    }
    this.#checkClock(machine.state, now);
    const refused = mergeGenerations(machine.counters, history.take()) + mergeGenerations(machine.counters, lives);
    if (history.size < historySize || history.isDamaged) {
      const exists = this.#disk.sync.exists(history.path);
      const count = history.size < historySize ? `${historySize - history.size} of ${historySize}` : "some";
      const problem = `is ${exists ? "corrupt" : "missing"}: ${count} counter records could not be loaded; restore this file together with the state file`;
      this.#warnOfLoss({ file: history.path }, stateFileError(history.path, problem).message);
      if (exists) damaged.push(history.path);
    }
    const cause = "earlier records of the same run are missing, or the counter table is full";
    if (refused > 0) this.#warnOfLoss({ refused }, `stateFile: skipped ${refused} saved counter records: ${cause}`);
  }

  /** Gives the protocol machine the actual time, which it doubts if the file is ahead. */
  #checkClock(state: ReplicatedState, now: number): void {
    const wallMs = this.#time.wallNow();
    if (!state.doubt.onRestored(this.#savedMs, wallMs, now)) return;
    state.setWallClock(wallMs, now);
    const problem = `has a timestamp ${duration(this.#savedMs - wallMs)} ahead of this node's clock; synchronize the clock (NTP) within ten minutes, or older values may replace saved keys`;
    const { message } = stateFileError(this.#path, problem);
    this.#logger?.warn({ file: this.#path }, message);
    this.#host?.troubles.report({ code: clockBehindFile, message, cause: "clock", lasts: () => state.doubt.isOpen });
  }

  #saveChanges(): void {
    this.#saveLater();
    const isSaved = !this.#isFailing && this.#checksum() === this.#savedChecksum;
    if (this.#log && isSaved && this.#disk.sync.exists(this.#path)) return;
    const saved = this.#log ? this.save() : this.#beginFiles();
    saved.catch((error: unknown) => this.#report(error));
  }

  #do(step: () => Promise<void>): Promise<void> {
    const done = this.#chain.then(step);
    this.#chain = done.catch(() => {});
    return done;
  }

  /**
   * Throws if a node that started later uses the same files. If both wrote, each would overwrite data that the other has
   * confirmed as saved.
   */
  #requireOwnership(): void {
    const writer = writerOfStateFile(this.#path, this.#disk) ?? 0;
    if (writer > this.#generation())
      throw new Error("a node that started later is now using this file; give each node its own state file");
  }

  /** The number of this run in the file. It never decreases, although the generation does when a fast clock is corrected. */
  #generation(): number {
    const { generation } = this.#machine!.state;
    this.#highestGeneration = Math.max(this.#highestGeneration, this.lastGeneration + 1, generation);
    return this.#highestGeneration;
  }

  async #write(): Promise<void> {
    try {
      this.#requireOwnership();
    } catch (error) {
      throw stateFileError(this.#path, `cannot be written: ${fileProblem(error)}`, error);
    }
    const { state, counters } = this.#machine!;
    const checksum = this.#checksum();
    const generation = this.#generation();
    // The next start refuses keys that are ahead of this time. The protocol machine learns of a changed clock with a delay.
    const keysMs = state.isUncorrected ? this.#savedMs : state.wallAt(this.#time.now());
    const saved = { generation, savedMs: Math.max(this.#time.wallNow(), keysMs), shared: state.saveShared() };
    await this.#history.save(counters, (lives, history) =>
      writeStateFile(this.#path, { ...saved, lives, history, hadHistory: this.#hadHistory || history > 0 }, this.#disk),
    );
    this.#savedChecksum = checksum;
    this.#isFailing = false;
    if (this.#history.size > 0 && !this.#hadHistory) this.#warnOfHistory();
  }

  #warnOfHistory(): void {
    this.#hadHistory = true;
    const { path } = this.#history;
    const { message } = stateFileError(
      path,
      "now stores counter values from previous processes; back it up together with the state file",
    );
    this.#logger?.warn({ file: path }, message);
    this.#host?.warn("HEARSAY_HISTORY_FILE", message, path);
  }

  #warnOfLoss(fields: object, message: string): void {
    this.#logger?.warn(fields, message);
    this.#host?.troubles.report({ code: "state-file", message });
  }

  /** A checksum of the data to save. */
  #checksum(): string {
    const { state, counters } = this.#machine!;
    return `${state.sharedChecksum} ${state.isUncorrected} ${counters.checksums().join(" ")}`;
  }

  /** Logs an error, and the node continues. A repeated error is logged seldom. */
  #report(error: unknown): void {
    const message = error instanceof Error ? error.message : String(error);
    this.#conditions.error("state-file", message, { err: error }, message);
    this.#onFailure(error);
  }

  /** The data is in danger until a save succeeds. */
  #onFailure(error: unknown): void {
    this.#isFailing = true;
    const message = error instanceof Error ? error.message : String(error);
    this.#host?.troubles.report({ code: "state-file", message, cause: rootCause(error), lasts: () => this.#isFailing });
  }
}
