/**
 * The key log, `stateFile` with `.keys` appended: the changes of shared keys since the last save, including the changes by other members.
 * A line has a checksum, the wall-clock time, and a snapshot of some keys (`ReplicatedState.saveKeys`) in Base64:
 *
 *     1c291ca3 1798761600000 4JsEAADAwMDAwMCRlqFrzwAAAaLO…
 *
 * Lines can be read in any order and more than once, because the latest write of a key wins. A line without keys records the time.
 */

import type { Disk } from "@hearsay/node/disk/disk";
import type { SerialQueue } from "@hearsay/node/time/serial-queue";
import type { UnsavedKeys } from "../../protocol/maps/unsaved-keys.ts";
import type { ReplicatedState } from "../../protocol/replicated-state.ts";
import { checkedLine, contentOfLine } from "./generation-lines.ts";
import { LogFile } from "./log-file.ts";
import { MAX_READ_BYTES, readWhole } from "./state-file.ts";
import type { LogDamage } from "./table-log.ts";

/**
 * A save is due when the log has this size and the size of the last snapshot: bytes. At twice that size, the log is full. Lower values
 * rewrite a small state file more often, and higher ones prolong the start.
 */
const SAVE_AT_BYTES = 4 * 1024 * 1024;
/** More keys in a line share its checksum and its time, but a damaged line loses them all. */
const KEYS_PER_LINE = 16;
/** One write takes further lines up to this size, which limits the time for encoding them: bytes. */
const WRITE_BYTES = 256 * 1024;

/** The log of an earlier run. */
interface LoadedKeys extends LogDamage {
  readonly snapshots: readonly Uint8Array[];
  /** Time of the latest line: wall-clock ms. */
  readonly savedMs: number;
}

/** @throws NodeError STATE_FILE */
export async function readKeyLog(path: string, disk: Disk): Promise<LoadedKeys> {
  const hints = { noFile: "this path is reserved for the key log", tooLarge: "check that the file is a key log" };
  const bytes = (await readWhole(path, disk, MAX_READ_BYTES, hints)) ?? Buffer.alloc(0);
  const log = { path, snapshots: [] as Uint8Array[], savedMs: 0, lostBytes: 0, isDamaged: false };
  let at = 0;
  for (let end = bytes.indexOf(10); end >= 0; at = end + 1, end = bytes.indexOf(10, at)) {
    const [, ms, snapshot] = /^(\d+) (.+)$/.exec(contentOfLine(bytes.toString("latin1", at, end)) ?? "") ?? [];
    if (snapshot === undefined) {
      log.lostBytes += end + 1 - at;
      log.isDamaged = true;
      continue;
    }
    // The decoder keeps slices, which share the memory of a `Buffer`.
    log.snapshots.push(new Uint8Array(Buffer.from(snapshot, "base64")));
    log.savedMs = Math.max(log.savedMs, Number(ms));
  }
  log.lostBytes += bytes.length - at;
  return log;
}

/** The log of this run. Its asynchronous methods must not overlap, and throw the system's errors. */
export class KeyLog {
  readonly path: string;
  readonly unsaved: UnsavedKeys;
  /** The latest time in the log and in the state file: wall-clock ms. */
  latestMs = 0;
  readonly #state: ReplicatedState;
  readonly #disk: Disk;
  #file: LogFile;
  #saveAtBytes = SAVE_AT_BYTES;
  #hasFailed = false;
  /** While the state file is saved: the lines that its snapshot lacks. */
  #laterLines: Buffer[] | undefined;

  /** Logs the changes from now on. */
  constructor(path: string, state: ReplicatedState, disk: Disk) {
    this.path = path;
    this.unsaved = state.trackUnsaved();
    this.#state = state;
    this.#disk = disk;
    this.#file = new LogFile(path, disk);
  }

  get bytes(): number {
    return this.#file.bytes;
  }

  /** Whether the log is so long that a save should begin at once. */
  get isSaveDue(): boolean {
    return this.bytes >= this.#saveAtBytes && this.#laterLines === undefined;
  }

  /** See `LogFile.problem`. */
  problem(): Promise<string | undefined> {
    return this.#file.problem();
  }

  /**
   * Writes the keys that are unsaved now, until the log is full.
   * @param wallMs no key has a later stamp than this time admits
   */
  async append(wallMs: () => number): Promise<"logged" | "needs-save"> {
    const keys = [...this.unsaved.keys()];
    while (keys.length > 0) {
      if (this.#isFull) return "needs-save";
      const { changes } = this.unsaved;
      const { lines, count } = this.#linesOf(keys, wallMs());
      await this.#write(lines);
      this.unsaved.onLogged(keys.splice(0, count), changes);
    }
    return this.unsaved.needsSnapshot ? "needs-save" : "logged";
  }

  /** Writes all unsaved keys synchronously, while the process exits. */
  appendAtExit(wallMs: () => number): void {
    const keys = [...this.unsaved.keys()];
    while (keys.length > 0) {
      const { lines, count } = this.#linesOf(keys, wallMs());
      this.#file.appendAtExit(lines);
      keys.splice(0, count);
    }
  }

  /** Resolves when the lines survive a power cut. Records the time, with which the next start checks its clock. */
  async sync(wallMs: number): Promise<void> {
    await this.#write(this.#lineOf([], wallMs));
    await this.#file.sync();
  }

  /**
   * Runs a save of the state file, and then removes the lines that the file includes. Other methods may run meanwhile.
   * @param snapshot was made in this turn
   * @param queue runs the other methods of this log
   */
  async during(
    snapshot: { readonly savedMs: number; readonly shared: Uint8Array },
    save: () => Promise<void>,
    queue: SerialQueue,
  ): Promise<void> {
    const { changes } = this.unsaved;
    const lines: Buffer[] = [];
    this.#laterLines = lines;
    this.latestMs = snapshot.savedMs;
    try {
      await save();
      this.#saveAtBytes = Math.max(SAVE_AT_BYTES, snapshot.shared.length);
      await queue.run(() => this.#file.replace(lines));
    } finally {
      this.#laterLines = undefined;
    }
    this.unsaved.onSnapshotSaved(changes);
  }

  /** Closes the file. The next write continues the file that has the path then. */
  close(): Promise<void> {
    const file = this.#file;
    this.#file = new LogFile(this.path, this.#disk);
    return file.close();
  }

  get #isFull(): boolean {
    return this.bytes >= 2 * this.#saveAtBytes;
  }

  /** The lines of one write, for the first `count` keys. On a full disk, an attempt costs only one key. */
  #linesOf(keys: readonly string[], wallMs: number): { lines: Buffer; count: number } {
    if (this.#hasFailed) return { lines: this.#lineOf(keys.slice(0, 1), wallMs), count: 1 };
    const lines: Buffer[] = [];
    let count = 0;
    for (let bytes = 0; count < keys.length && bytes < WRITE_BYTES; count += KEYS_PER_LINE) {
      const line = this.#lineOf(keys.slice(count, count + KEYS_PER_LINE), wallMs);
      lines.push(line);
      bytes += line.length;
    }
    return { lines: Buffer.concat(lines), count };
  }

  #lineOf(keys: readonly string[], wallMs: number): Buffer {
    this.latestMs = Math.max(this.latestMs, wallMs);
    const snapshot = Buffer.from(this.#state.saveKeys(keys)).toString("base64");
    return Buffer.from(checkedLine(`${wallMs} ${snapshot}`), "latin1");
  }

  async #write(lines: Buffer): Promise<void> {
    // A snapshot that is made during the write includes these lines.
    const laterLines = this.#laterLines;
    try {
      await this.#file.append(lines);
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
    this.#hasFailed = false;
    laterLines?.push(lines);
  }
}
