/**
 * The key log, `stateFile` with `.keys` appended: the changes of shared keys since the last save, including the changes by other members.
 * A line has a checksum, the wall-clock time, and a snapshot of some keys (`ReplicatedState.saveKeys`) in Base64:
 *
 *     1c291ca3 1798761600000 4JsEAADAwMDAwMCRlqFrzwAAAaLO…
 *
 * Lines can be read in any order and more than once, because the latest write of a key wins. They are written synchronously, so
 * they survive the end of the process. They survive a power cut after the next save of the state file.
 */

import type { Disk, SyncFile } from "@hearsay/node/disk/disk";
import { exact } from "@hearsay/node/disk/disk";
import { replaceFileSync } from "@hearsay/node/disk/replace-file";
import type { UnsavedKeys } from "../../protocol/maps/unsaved-keys.ts";
import type { ReplicatedState } from "../../protocol/replicated-state.ts";
import { checkedLine, contentOfLine } from "./generation-lines.ts";
import { readWhole } from "./state-file.ts";
import type { LogDamage } from "./table-log.ts";

/** The largest file that Node.js reads at once: bytes. */
const MAX_FILE_BYTES = 2 ** 31 - 1;
/** A save is due when the log has this size and the size of the last snapshot: bytes. At twice that size, the log is full. */
const SAVE_AT_BYTES = 4 * 1024 * 1024;
const KEYS_PER_LINE = 16;

/** The log of an earlier run. */
interface LoadedKeys extends LogDamage {
  readonly snapshots: readonly Uint8Array[];
  /** Time of the latest line: wall-clock ms. */
  readonly savedMs: number;
}

/** @throws NodeError STATE_FILE */
export async function readKeyLog(path: string, disk: Disk): Promise<LoadedKeys> {
  const hints = { noFile: "this path is reserved for the key log", tooLarge: "check that the file is a key log" };
  const bytes = (await readWhole(path, disk, MAX_FILE_BYTES, hints)) ?? Buffer.alloc(0);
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

/** The log of this run. Its methods throw the system's errors. */
export class KeyLog {
  readonly path: string;
  readonly unsaved: UnsavedKeys;
  readonly #state: ReplicatedState;
  readonly #disk: Disk;
  /** Opened for appending by the first write. */
  #file: SyncFile | undefined;
  #bytes = 0;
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
  }

  /** Whether the log is so long that a save should begin. */
  get isSaveDue(): boolean {
    return this.#bytes >= this.#saveAtBytes && this.#laterLines === undefined;
  }

  /** Whether another process has removed or changed lines. */
  get lacksLines(): boolean {
    const { sync } = this.#disk;
    return this.#file !== undefined && (!sync.exists(this.path) || Number(sync.stat(this.path).size) !== this.#bytes);
  }

  /**
   * Writes the unsaved keys until the log is full.
   * @param wallMs no key has a later stamp than this time admits
   */
  append(wallMs: number): void {
    for (const keys of this.#batches()) {
      if (this.#bytes >= 2 * this.#saveAtBytes) return;
      const snapshot = Buffer.from(this.#state.saveKeys(keys)).toString("base64");
      this.#write(Buffer.from(checkedLine(`${wallMs} ${snapshot}`), "latin1"));
      for (const key of keys) this.unsaved.delete(key);
    }
  }

  /**
   * Runs a save of the state file, and then removes the lines that the file includes.
   * @param save makes its snapshot at once, and resolves to the size of the snapshot
   */
  async during(save: () => Promise<number>): Promise<void> {
    const { changes } = this.unsaved;
    const lines: Buffer[] = [];
    this.#laterLines = lines;
    try {
      this.#saveAtBytes = Math.max(SAVE_AT_BYTES, await save());
    } finally {
      this.#laterLines = undefined;
    }
    // Closed first, because Windows does not replace an open file.
    this.close();
    this.#bytes = replaceFileSync(this.path, lines, { disk: this.#disk, skipsSync: true });
    this.unsaved.onSnapshotSaved(changes);
  }

  /** Closes the file. The next write opens the file that has the path then. */
  close(): void {
    const file = this.#file;
    this.#file = undefined;
    file?.close();
  }

  /** The unsaved keys of each line. On a full disk, an attempt costs only one key. */
  *#batches(): Generator<string[]> {
    let keys: string[] = [];
    for (const key of this.unsaved.keys()) {
      keys.push(key);
      if (keys.length < KEYS_PER_LINE && !this.#hasFailed) continue;
      yield keys;
      keys = [];
    }
    if (keys.length > 0) yield keys;
  }

  #write(line: Buffer): void {
    try {
      this.#file ??= this.#open();
      this.#file.writeFile(line);
    } catch (error) {
      this.#hasFailed = true;
      this.#cutBack();
      throw error;
    }
    this.#hasFailed = false;
    this.#bytes += line.length;
    this.#laterLines?.push(line);
  }

  /** Ends an incomplete last line, which would spoil the next one. */
  #open(): SyncFile {
    const file = this.#disk.sync.open(this.path, "a+", 0o600);
    try {
      this.#bytes = Number(file.stat(exact).size);
      const last = Buffer.from("\n");
      if (this.#bytes > 0) file.read(last, 0, 1, this.#bytes - 1);
      if (last[0] === 10) return file;
      file.writeFile(Buffer.from("\n"));
      this.#bytes++;
      return file;
    } catch (error) {
      file.close();
      throw error;
    }
  }

  /** Removes an incomplete line after a failed write. */
  #cutBack(): void {
    try {
      this.#file?.truncate(this.#bytes);
    } catch {
      // Windows does not truncate through a handle for appending.
      this.close();
    }
  }
}
