/**
 * The counter log, `stateFile` with `.log` appended: the additions and marks of this run, and those received since the last save. Each line
 * contains the totals up to a version, so lines can be read twice, and a truncated file is readable.
 *
 * All additions of one turn of the event loop are written as one line, synchronously and before the turn ends, so before any
 * other member can receive them. Otherwise a process that was killed in between would restart with lower totals than the other
 * members have received, and could count the same things again. Additions thus survive the end of the process. They survive a
 * power cut after the next save of the state file.
 */

import { constants } from "node:fs";
import { type Disk, exact, type SyncFile } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFileSync } from "@hearsay/node/disk/replace-file";
import type { SavedGeneration, SavedTable } from "../../state/node/store/generation-lines.ts";
import { generationLine, parseGenerationLine } from "../../state/node/store/generation-lines.ts";
import { readWhole, stateFileError } from "../../state/node/store/state-file.ts";
import type { LoadedLog, LogFormat, LogOwner, TableLog } from "../../state/node/store/table-log.ts";
import { ReceivedLines } from "./received-lines.ts";

/** Largest file: bytes. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;
/**
 * The log is compacted, with one total for each counter, when it has this size and twice the size after the last compaction:
 * bytes.
 */
const COMPACT_AT_BYTES = 1024 * 1024;
/** Time between two checks whether the file was replaced or changed by another process: ms. */
const LOOK_EVERY_MS = 1000;

export const counterLogFormat: LogFormat = {
  read: readCounterLog,
  begin: (path, table, owner) => new CounterLog(path, table, owner),
};

/** @throws NodeError STATE_FILE */
export async function readCounterLog(path: string, disk: Disk): Promise<LoadedLog> {
  const hints = {
    noFile: "this path is reserved for the counter log",
    tooLarge: "check that the file is a counter log",
  };
  return { path, ...readGenerations((await readWhole(path, disk, MAX_FILE_BYTES, hints)) ?? Buffer.alloc(0)) };
}

/** The lines are independent: those before and after a damaged part are read. */
function readGenerations(bytes: Buffer): Omit<LoadedLog, "path"> {
  const generations: SavedGeneration[] = [];
  let lostBytes = 0;
  let badLines = 0;
  for (let at = 0; at < bytes.length; ) {
    const end = bytes.indexOf(10, at);
    const next = end < 0 ? bytes.length : end + 1;
    const generation = end < 0 ? undefined : parseGenerationLine(bytes.toString("utf8", at, end));
    if (generation) generations.push(generation);
    else lostBytes += next - at;
    if (!generation && end >= 0) badLines++;
    at = next;
  }
  return { generations, lostBytes, isDamaged: badLines > 0 };
}

export class CounterLog implements TableLog {
  readonly #path: string;
  readonly #table: SavedTable;
  readonly #owner: LogOwner;
  /**
   * Opened for appending, so that the write position does not depend on other processes. Undefined: the file could not be
   * opened.
   */
  #file: SyncFile | undefined;
  /** Size of the complete lines in the file: bytes. An incomplete line can follow after a failed write. */
  #bytes = 0;
  /**
   * Version of each counter generation of this node in the file. There is more than one if another process has used the same
   * identity.
   */
  #written = new Map<string, number>();
  readonly #received: ReceivedLines;
  /** The table's `changes` at the last write, and its `erasures` at the last compaction. */
  #changes = 0;
  #erasures = 0;
  #compactAt = COMPACT_AT_BYTES;
  #lookAt = 0;
  /** The write that is planned for the end of this turn. */
  #gathering: Promise<void> | undefined;
  /** Problems reported since the last successful write. */
  readonly #troubles = new Set<string>();
  /** Whether the file ends with an incomplete line. */
  #isTorn = false;
  #closed = false;

  /**
   * Begins an empty log. The caller has saved the content of the old one in the state file.
   * @throws the system's error
   */
  constructor(path: string, table: SavedTable, owner: LogOwner) {
    this.#path = path;
    this.#table = table;
    this.#owner = owner;
    this.#received = new ReceivedLines(table, () => owner.savedChanges());
    this.#rewrite();
  }

  /**
   * Resolves when all additions of this turn of the event loop were passed to the system, which is before the turn ends.
   * @throws the system's error
   */
  commit(): Promise<void> {
    this.#gathering ??= Promise.resolve().then(() => {
      this.#gathering = undefined;
      this.#append();
    });
    return this.#gathering;
  }

  /**
   * Writes and syncs the remaining additions, then closes the file.
   * @throws the system's error
   */
  close(): void {
    if (this.#closed) return;
    try {
      this.#append();
      this.#file?.sync();
    } finally {
      this.#closed = true;
      this.#closeFile();
    }
  }

  #append(): void {
    if (this.#closed) return;
    try {
      this.#keepName();
      this.#write();
    } catch (error) {
      this.#report(`cannot be written: ${fileProblem(error)}`, error);
      throw error;
    }
    this.#troubles.clear();
    // The log must not bring back counts whose deletion the pool has forgotten.
    if (this.#bytes >= this.#compactAt || this.#erasures !== this.#table.erasures) this.#compact();
  }

  /** Appends the additions since the last write. */
  #write(): void {
    const lines = this.#lines(this.#written, this.#changes);
    if (this.#file === undefined) throw new Error("the log cannot be reopened");
    try {
      if (this.#bytes + lines.length > MAX_FILE_BYTES) throw new Error("the log is full and could not be compacted");
      this.#file.writeFile(lines);
    } catch (error) {
      this.#cutBack(this.#file);
      throw error;
    }
    this.#bytes += lines.length;
    this.#note();
  }

  /**
   * Removes an incomplete line after a failed write. If that is impossible, as on Windows with a handle for appending, the next
   * check finds the line before anything is appended to it.
   */
  #cutBack(file: SyncFile): void {
    this.#lookAt = 0;
    try {
      file.truncate(this.#bytes);
    } catch {
      this.#isTorn = true;
    }
  }

  /** Creates the file again if another process has removed, replaced or changed it. */
  #keepName(): void {
    const now = this.#owner.now();
    if (now < this.#lookAt && this.#file !== undefined) return;
    const problem = this.#nameProblem();
    if (problem !== undefined) {
      this.#owner.requireOwnership();
      // If the file could not be opened again, that was reported already.
      if (this.#file !== undefined) this.#report(problem);
      this.#rewrite();
    }
    // Set only after success: until then additions must not count as written.
    this.#lookAt = now + LOOK_EVERY_MS;
  }

  #nameProblem(): string | undefined {
    if (this.#file === undefined) return "could not be reopened";
    const ours = this.#file.stat(exact);
    const { sync } = this.#owner.disk;
    if (!sync.exists(this.#path)) return "was removed while in use";
    const named = sync.stat(this.#path);
    if (named.ino !== ours.ino || named.dev !== ours.dev) return "was replaced while in use";
    if (Number(ours.size) === this.#bytes) return undefined;
    return this.#isTorn
      ? "ends with an incomplete line and will be rewritten"
      : "was changed by another process while in use";
  }

  /**
   * Compacts the log. After a failure the old file is complete; the problem is reported, and the next attempt follows later.
   */
  #compact(): void {
    this.#owner.requireOwnership();
    this.#erasures = this.#table.erasures;
    try {
      this.#rewrite();
    } catch (error) {
      this.#compactAt = 2 * this.#bytes;
      this.#report(`keeps growing because it cannot be compacted: ${fileProblem(error)}`, error);
    }
  }

  /** Replaces the log by a compacted one. The old file remains until the new one is complete. */
  #rewrite(): void {
    const lines = this.#lines(new Map(), 0);
    const before = this.#file?.stat(exact);
    // Closed first, because Windows does not replace an open file.
    this.#closeFile();
    try {
      replaceFileSync(this.#path, [lines], { disk: this.#owner.disk });
    } catch (error) {
      this.#file = openForAppending(this.#path, this.#owner.disk);
      // Do not append to a different file or after an incomplete line.
      const now = this.#file?.stat(exact);
      if (now?.ino !== before?.ino || Number(now?.size) !== this.#bytes) this.#closeFile();
      throw error;
    }
    this.#file = openForAppending(this.#path, this.#owner.disk);
    this.#bytes = lines.length;
    this.#compactAt = Math.max(COMPACT_AT_BYTES, 2 * lines.length);
    this.#isTorn = false;
    this.#note();
  }

  #closeFile(): void {
    this.#file?.close();
    this.#file = undefined;
  }

  /** Records that all additions until now are in the file. */
  #note(): void {
    this.#changes = this.#table.changes;
    this.#written.clear();
    for (const id of this.#table.ownIds) this.#written.set(id, this.#table.versionOf(id));
  }

  /** The lines with this process's changes since these versions, and the received ones since the table's `changes`. */
  #lines(known: ReadonlyMap<string, number>, changes: number): Buffer {
    const deltas = this.#table.ownIds.map((id) => this.#table.deltaOf(id, known.get(id) ?? 0));
    return Buffer.from(
      deltas.map((delta) => (delta ? generationLine(delta) : "")).join("") + this.#received.since(changes),
    );
  }

  /** Reports a problem. A lasting one is reported once. */
  #report(problem: string, error?: unknown): void {
    if (this.#troubles.has(problem)) return;
    this.#troubles.add(problem);
    this.#owner.problem(stateFileError(this.#path, problem, error));
  }
}

/** Undefined if the file cannot be opened. A missing file is not created, because an empty one would look complete. */
function openForAppending(path: string, disk: Disk): SyncFile | undefined {
  try {
    return disk.sync.open(path, constants.O_WRONLY | constants.O_APPEND);
  } catch {
    return undefined;
  }
}
