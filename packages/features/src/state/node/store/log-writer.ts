/**
 * Writes the two logs of a state file by group commit: one write is under way, and the next one takes all changes since. Waiting changes
 * are marks in the machine, not copies, so a stalled disk costs no memory. The event loop never waits for the disk, except at an exit.
 */

import { atExit } from "@hearsay/node/log/process-warning";
import type { SerialQueue } from "@hearsay/node/time/serial-queue";
import type { LogGate } from "../../protocol/model/log-gate.ts";
import type { SavedTable } from "./generation-lines.ts";
import type { KeyLog } from "./key-log.ts";
import type { StallLimit } from "./stall-limit.ts";
import type { TableLog } from "./table-log.ts";

/** Most answers that wait for the logs. It bounds the memory beside a stalled disk. Peers repeat the questions that get no answer. */
const MAX_HELD_ANSWERS = 256;

export interface Failure {
  readonly error: unknown;
}

/** The result of a write to the logs. */
export type Logged =
  /** Another process may have read the files before the write. */
  | { readonly hasFiles: false }
  | {
      readonly hasFiles: true;
      /** "needs-save": the key log is full, or cannot express a change. */
      readonly keys: "logged" | "needs-save" | Failure;
      readonly table: "logged" | Failure;
    };

/** The store, as the writer sees it. */
export interface WriterOwner {
  readonly queue: SerialQueue;
  readonly stalls: StallLimit;
  /** Whether this process had the lease at its last check. */
  hasFiles(): boolean;
  checkLease(): Promise<boolean>;
  /** Whether a write has failed since the last save. */
  hasFailed(): boolean;
  /** See `KeyLog.append`. */
  fileMs(): number;
  onLogged(logged: Logged): void;
  /** Runs a command in the scope of the machine. */
  run(command: () => void): void;
  /** See `TimeSource.requestTurn`. */
  requestTurn(): void;
}

export class LogWriter implements LogGate {
  readonly keyLog: KeyLog;
  /** Undefined while the logs are closed. */
  tableLog: TableLog | undefined;
  readonly #table: SavedTable;
  readonly #owner: WriterOwner;
  /** The write that waits for its turn. */
  #planned: Promise<Logged> | undefined;
  /** The values of `#changes` at the start of the latest write, of the latest write that has ended, and of the latest sync. */
  #begunChanges = 0;
  #loggedChanges = 0;
  #syncedChanges = 0;
  #heldAnswers = 0;
  /** A write whose wait has been rejected. Further calls share that result until a write ends. */
  #stalled: Promise<Logged> | undefined;
  /** Set while a write is planned or under way, and after a write that has left keys to a save. */
  #cancelExitTask: (() => void) | undefined;

  constructor(keyLog: KeyLog, table: SavedTable, owner: WriterOwner) {
    this.keyLog = keyLog;
    this.#table = table;
    this.#owner = owner;
  }

  get isBehind(): boolean {
    return this.#changes !== this.#loggedChanges && this.#isWorking;
  }

  hold(send: () => void): boolean {
    if (this.#heldAnswers === MAX_HELD_ANSWERS) return false;
    this.#heldAnswers++;
    const release = () => {
      this.#heldAnswers--;
      this.#owner.run(send);
    };
    this.write().then(release, release);
    return true;
  }

  /** Begins to log, when this process has taken the files. */
  open(tableLog: TableLog): void {
    this.tableLog = tableLog;
    this.#begunChanges = this.#loggedChanges = this.#syncedChanges = this.#changes;
    this.#table.unlogged.withhold();
  }

  /** Logs the changes that no call waits for, such as the keys and counts of other members. After a failure, the next save has them. */
  onDrained(): void {
    if (this.#changes !== this.#begunChanges && this.#isWorking) void this.write();
  }

  /** Logs all changes until now. Rejects only if the disk stalls. */
  write(): Promise<Logged> {
    this.#planned ??= this.#plan();
    return this.#stalled ?? this.#planned;
  }

  /**
   * Resolves when the written lines survive a power cut.
   * @throws the system's error
   */
  sync(): Promise<void> {
    return this.#owner.queue.run(async () => {
      const changes = this.#loggedChanges;
      if (!this.tableLog || !this.#owner.hasFiles() || changes === this.#syncedChanges) return;
      await this.tableLog.sync();
      await this.keyLog.sync(this.#owner.fileMs());
      this.#syncedChanges = changes;
    });
  }

  /** Closes the files after the planned write. Never rejects. */
  close(): Promise<void> {
    return this.#owner.queue.run(async () => {
      const { tableLog } = this;
      this.tableLog = undefined;
      this.#table.unlogged.release();
      this.#endExitTask();
      await Promise.allSettled([this.keyLog.close(), tableLog?.close()]);
    });
  }

  /** Grows with each change of the keys or of the table. */
  get #changes(): number {
    return this.keyLog.unsaved.changes + this.#table.changes;
  }

  get #isWorking(): boolean {
    return this.tableLog !== undefined && this.#owner.hasFiles() && !this.#owner.hasFailed();
  }

  #plan(): Promise<Logged> {
    const { queue, stalls } = this.#owner;
    this.#cancelExitTask ??= atExit(() => this.#writeAtExit());
    const planned = stalls.watch(queue.run(() => this.#write()));
    planned.catch(() => {
      this.#stalled = planned;
    });
    this.#owner.requestTurn();
    return planned;
  }

  async #write(): Promise<Logged> {
    this.#planned = undefined;
    const changes = this.#changes;
    this.#begunChanges = changes;
    const logged = await this.#append();
    this.#loggedChanges = changes;
    this.#stalled = undefined;
    const needsSave = logged.hasFiles && logged.keys === "needs-save";
    if (!needsSave) this.#endExitTask();
    this.#owner.onLogged(logged);
    return logged;
  }

  async #append(): Promise<Logged> {
    if (!this.tableLog || !this.#owner.hasFiles()) return { hasFiles: false };
    const failure = (error: unknown): Failure => ({ error });
    const table = await this.tableLog.commit().then(() => "logged" as const, failure);
    const keys = await this.keyLog.append(() => this.#owner.fileMs()).catch(failure);
    return (await this.#owner.checkLease()) ? { hasFiles: true, keys, table } : { hasFiles: false };
  }

  #endExitTask(): void {
    if (this.#planned) return;
    this.#cancelExitTask?.();
    this.#cancelExitTask = undefined;
  }

  #writeAtExit(): void {
    const { tableLog, keyLog } = this;
    if (!tableLog || !this.#owner.hasFiles()) return;
    for (const write of [() => tableLog.commitAtExit(), () => keyLog.appendAtExit(() => this.#owner.fileMs())]) {
      try {
        write();
      } catch {
        // No call has resolved for these changes, and an exception would change the exit code.
      }
    }
  }
}
