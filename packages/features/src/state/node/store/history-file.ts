/**
 * The history file, `stateFile` with `.history` appended: a snapshot of a large table of counters, in the lines of `generation-lines.ts`. The
 * state file then holds only the generations that have changed since, so the cost of a save does not grow with the age of the pool.
 */

import { type Disk, exists } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import {
  generationLine,
  lineBytes,
  parseGenerationLine,
  type SavedGeneration,
  type SavedTable,
} from "./generation-lines.ts";
import { MAX_READ_BYTES, readWhole, stateFileError } from "./state-file.ts";

/**
 * A table with fewer bytes, or fewer generations, stays in the state file. Rewriting it with each save costs little, and users have one
 * file less to back up.
 */
const MIN_BYTES = 1_000_000;
const MIN_GENERATIONS = 256;
/** Most generations in a state file beside a history file. Their lines are made without a pause. */
const MAX_CHANGED = 4096;

export class HistoryFile {
  readonly path: string;
  /** Number of generations in the file. 0: the state file does not need it. */
  size = 0;
  /** The new name of a history without a state file, until the first save has renamed it. */
  orphanPath: string | undefined;
  /** Whether the file has bytes that are no generations. */
  isDamaged = false;
  readonly #disk: Disk;
  #bytes: Buffer | undefined;
  /** The table at the snapshot, and the number of lines that saves have written since. */
  #snapshot: { readonly changes: number; readonly erasures: number; linesSince: number } | undefined;

  constructor(statePath: string, disk: Disk) {
    this.path = `${statePath}.history`;
    this.#disk = disk;
  }

  /**
   * Resolves to whether a file was read.
   * @param hasStateFile if not, the history is not read: its counts are incomplete, or belong to a pool that was reset
   * @throws NodeError STATE_FILE
   */
  async read(hasStateFile: boolean): Promise<boolean> {
    if (!hasStateFile && (await exists(this.path, this.#disk))) {
      let number = 1;
      while (await exists(`${this.path}.orphan-${number}`, this.#disk)) number++;
      this.orphanPath = `${this.path}.orphan-${number}`;
      return false;
    }
    const hints = {
      noFile: "this path is reserved for the counter history",
      tooLarge: "check that the path is correct",
    };
    this.#bytes = await readWhole(this.path, this.#disk, MAX_READ_BYTES, hints);
    return this.#bytes !== undefined;
  }

  /** The readable generations, once. Parsed one by one, because all of them would take several times the memory of the table. */
  *take(): Generator<SavedGeneration> {
    const bytes = this.#bytes ?? Buffer.alloc(0);
    this.#bytes = undefined;
    this.isDamaged = bytes.length > 0 && bytes.at(-1) !== 10;
    for (let at = 0, end = bytes.indexOf(10); end >= 0; at = end + 1, end = bytes.indexOf(10, at)) {
      const generation = parseGenerationLine(bytes.toString("utf8", at, end));
      this.isDamaged ||= generation === undefined;
      if (generation === undefined) continue;
      this.size++;
      yield generation;
    }
  }

  /**
   * Saves the table. The snapshot is renewed when the saves since have cost as much, or when it has counts that must not return.
   * @param writeState writes the state file with these generations, and the number of generations in this file
   * @throws NodeError STATE_FILE
   */
  async save(
    table: SavedTable,
    writeState: (lives: Iterable<SavedGeneration>, history: number) => Promise<void>,
  ): Promise<void> {
    if (this.orphanPath && (await exists(this.path, this.#disk)))
      await this.#guard(this.#disk.rename(this.path, this.orphanPath));
    this.orphanPath = undefined;
    const hasFile = await exists(this.path, this.#disk);
    if (!this.#isNeeded(table)) {
      await writeState(table.deltas(), 0);
      if (hasFile) await this.#guard(this.#disk.rm(this.path, { force: true }));
      this.#snapshot = undefined;
      this.size = 0;
      return;
    }
    const { changes, erasures } = table;
    let snapshot = hasFile && this.#snapshot?.erasures === erasures ? this.#snapshot : undefined;
    if (!snapshot || snapshot.linesSince >= this.size || table.changedSince(snapshot.changes).length > MAX_CHANGED) {
      this.#snapshot = undefined;
      await this.#guard(replaceFile(this.path, this.#linesOf(table), { disk: this.#disk }));
      snapshot = this.#snapshot = { changes, erasures, linesSince: 0 };
    }
    const lives = table.changedSince(snapshot.changes).flatMap(({ id }) => table.deltaOf(id, 0) ?? []);
    snapshot.linesSince += lives.length;
    await writeState(lives, this.size);
  }

  /** The size is measured only until this run has written the file. */
  #isNeeded(table: SavedTable): boolean {
    if (table.generations < MIN_GENERATIONS) return false;
    if (this.#snapshot?.erasures === table.erasures) return true;
    let bytes = 0;
    for (const generation of table.deltas()) {
      bytes += lineBytes(generation);
      if (bytes > MIN_BYTES) return true;
    }
    return false;
  }

  *#linesOf(table: SavedTable): Generator<string> {
    this.size = 0;
    for (const generation of table.deltas()) {
      this.size++;
      yield generationLine(generation);
    }
  }

  async #guard(writing: Promise<unknown>): Promise<void> {
    await writing.catch((error: unknown) => {
      throw stateFileError(this.path, `cannot be written: ${fileProblem(error)}`, error);
    });
  }
}
