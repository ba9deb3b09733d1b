/**
 * The counter log, `stateFile` with `.log` appended: the additions and marks of this run, and those received since the last save. Each line
 * contains the totals up to a version, so lines can be read twice, and a truncated file is readable.
 *
 * The additions that wait for a write become one line. Peers get them after that write (`unlogged-counts.ts`).
 */

import type { Disk } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import type { SavedGeneration, SavedTable } from "../../state/node/store/generation-lines.ts";
import { generationLine, parseGenerationLine } from "../../state/node/store/generation-lines.ts";
import { LogFile } from "../../state/node/store/log-file.ts";
import { readWhole, stateFileError } from "../../state/node/store/state-file.ts";
import type { LoadedLog, LogFormat, LogOwner, TableLog } from "../../state/node/store/table-log.ts";
import { ReceivedLines } from "./received-lines.ts";

/** Largest file: bytes. A start reads the whole log into memory, so a higher limit would cost memory and time then. */
const MAX_FILE_BYTES = 64 * 1024 * 1024;
/**
 * The log is compacted, with one total for each counter, when it has this size and twice the size after the last compaction: bytes. Lower
 * values rewrite the file more often, and higher ones prolong the start.
 */
const COMPACT_AT_BYTES = 1024 * 1024;
/**
 * Time between two checks whether the file was replaced or changed by another process: ms. A check at each write would cost a further
 * system call.
 */
const LOOK_EVERY_MS = 1000;

export const counterLogFormat: LogFormat = {
  read: readCounterLog,
  open: (path, table, owner) => new CounterLog(path, table, owner),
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

/** The lines of one write. */
interface Lines {
  readonly data: Buffer;
  /** The changes of this process in `data`. */
  readonly own: readonly SavedGeneration[];
  /** The `versionOf` each generation of this process, and the table's `changes`, when the lines were made. */
  readonly versions: ReadonlyMap<string, number>;
  readonly changes: number;
}

/** How far the file has the table. There is more than one version if another process has used the same identity. */
type Position = Pick<Lines, "versions" | "changes">;

const start: Position = { versions: new Map(), changes: 0 };

export class CounterLog implements TableLog {
  readonly #file: LogFile;
  readonly #table: SavedTable;
  readonly #owner: LogOwner;
  readonly #received: ReceivedLines;
  #written = start;
  /** Whether the file has lines of earlier runs that the state file lacks. A compaction would lose them. */
  #hasEarlierLines = true;
  /** The table's `erasures` at the last compaction. */
  #erasures = 0;
  #compactAt = COMPACT_AT_BYTES;
  #lookAt = 0;
  /** Problems reported since the last successful write. */
  readonly #troubles = new Set<string>();

  constructor(path: string, table: SavedTable, owner: LogOwner) {
    this.#file = new LogFile(path, owner.disk);
    this.#table = table;
    this.#owner = owner;
    this.#received = new ReceivedLines(table, () => owner.savedChanges());
  }

  isSaveDue(savedBytes: number): boolean {
    return this.#received.isSaveDue(savedBytes);
  }

  async commit(): Promise<void> {
    try {
      if (this.#owner.now() >= this.#lookAt) await this.#keepName();
      await this.#append();
    } catch (error) {
      this.#lookAt = 0;
      this.#report(`cannot be written: ${fileProblem(error)}`, error);
      throw error;
    }
    if (this.#hasEarlierLines) return;
    // The log must not bring back counts whose deletion the pool has forgotten.
    if (this.#file.bytes >= this.#compactAt || this.#erasures !== this.#table.erasures) await this.#compact();
  }

  commitAtExit(): void {
    const lines = this.#linesSince(this.#written);
    if (lines.data.length === 0) return;
    this.#file.appendAtExit(lines.data);
    this.#onWritten(lines);
  }

  async onSaved(): Promise<void> {
    if (!this.#hasEarlierLines) return;
    await this.#rewrite();
    this.#hasEarlierLines = false;
  }

  sync(): Promise<void> {
    return this.#file.sync();
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** Appends the changes since the last write. */
  async #append(): Promise<void> {
    const lines = this.#linesSince(this.#written);
    if (lines.data.length === 0) return;
    if (this.#file.bytes + lines.data.length > MAX_FILE_BYTES)
      throw new Error("the log is full and could not be compacted");
    await this.#file.append(lines.data);
    this.#onWritten(lines);
  }

  /** Creates the file again if another process has removed, replaced or changed it. */
  async #keepName(): Promise<void> {
    const problem = await this.#file.problem();
    if (problem !== undefined) {
      await this.#owner.requireOwnership();
      this.#report(problem);
      await this.#rewrite();
    }
    this.#lookAt = this.#owner.now() + LOOK_EVERY_MS;
  }

  /** After a failure the old file is complete; the problem is reported, and the next attempt follows later. */
  async #compact(): Promise<void> {
    await this.#owner.requireOwnership();
    try {
      await this.#rewrite();
    } catch (error) {
      this.#compactAt = 2 * this.#file.bytes;
      this.#report(`keeps growing because it cannot be compacted: ${fileProblem(error)}`, error);
    }
  }

  /** Replaces the log by a compacted one. The old file remains until the new one is complete. */
  async #rewrite(): Promise<void> {
    this.#erasures = this.#table.erasures;
    const lines = this.#linesSince(start);
    await this.#file.replace([lines.data]);
    this.#compactAt = Math.max(COMPACT_AT_BYTES, 2 * lines.data.length);
    this.#onWritten(lines);
  }

  #onWritten({ own, versions, changes }: Lines): void {
    this.#written = { versions, changes };
    this.#troubles.clear();
    // A failure has ended the withholding.
    this.#table.unlogged.withhold();
    for (const delta of own) this.#table.unlogged.onLogged(delta);
  }

  /** The changes of this process, and the received ones. */
  #linesSince({ versions, changes }: Position): Lines {
    const table = this.#table;
    const own = table.ownIds.flatMap((id) => table.deltaOf(id, versions.get(id) ?? 0) ?? []);
    return {
      data: Buffer.from(own.map(generationLine).join("") + this.#received.since(changes)),
      own,
      versions: new Map(table.ownIds.map((id) => [id, table.versionOf(id)])),
      changes: table.changes,
    };
  }

  /** Reports a problem. A lasting one is reported once. */
  #report(problem: string, error?: unknown): void {
    if (this.#troubles.has(problem)) return;
    this.#troubles.add(problem);
    this.#owner.problem(stateFileError(this.#file.path, problem, error));
  }
}
