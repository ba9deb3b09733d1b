/**
 * The history file, `stateFile` with `.history` appended: a snapshot of a large table of counters, in the lines of `generation-lines.ts`. The
 * state file then holds only the generations that have changed since, so the cost of a save does not grow with the age of the pool.
 */

import type { Disk } from "@hearsay/node/disk/disk";
import { fileProblem } from "@hearsay/node/disk/file-problem";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { generationLine, parseGenerationLine, type SavedGeneration, type SavedTable } from "./generation-lines.ts";
import { readWhole, stateFileError } from "./state-file.ts";

/** The largest file that Node.js reads at once: bytes. */
const MAX_FILE_BYTES = 2 ** 31 - 1;
/** A table with fewer generations needs no history file. */
const MIN_GENERATIONS = 256;
/** Most generations in the state file of a running node, whose lines are made without a pause. */
const MAX_CHANGED = 4096;
/** Most generations that releases without a history file take. */
const EARLIER_GENERATIONS = 65_536;

export class HistoryFile {
  readonly path: string;
  /** Number of generations in the file. 0: the state file does not need it. */
  size = 0;
  readonly #disk: Disk;
  #bytes: Buffer | undefined;
  /** The table at the snapshot, and the number of lines that saves have written since. */
  #snapshot: { readonly changes: number; readonly erasures: number; linesSince: number } | undefined;

  constructor(statePath: string, disk: Disk) {
    this.path = `${statePath}.history`;
    this.#disk = disk;
  }

  /** @throws NodeError STATE_FILE */
  async read(): Promise<void> {
    const hints = { noFile: "the history of the counters has to be there", tooLarge: "is it the right one?" };
    this.#bytes = await readWhole(this.path, this.#disk, MAX_FILE_BYTES, hints);
  }

  /** The readable generations, once. Parsed one by one, because all of them would take several times the memory of the table. */
  *take(): Generator<SavedGeneration> {
    const bytes = this.#bytes ?? Buffer.alloc(0);
    this.#bytes = undefined;
    for (let at = 0, end = bytes.indexOf(10); end >= 0; at = end + 1, end = bytes.indexOf(10, at)) {
      const generation = parseGenerationLine(bytes.toString("utf8", at, end));
      if (generation === undefined) continue;
      this.size++;
      yield generation;
    }
  }

  /** Whether the state file can take the history back, so that an earlier release reads all of it. */
  get fitsStateFile(): boolean {
    return this.size > 0 && this.size <= EARLIER_GENERATIONS;
  }

  /**
   * Saves the table. The snapshot is renewed when the saves since have cost as much, or when it has counts that must not return.
   * @param writeState writes the state file with these generations, and the number of generations in this file
   * @throws NodeError STATE_FILE
   */
  async save(
    table: SavedTable,
    isWhole: boolean,
    writeState: (lives: Iterable<SavedGeneration>, history: number) => Promise<void>,
  ): Promise<void> {
    const exists = this.#disk.sync.exists(this.path);
    if (isWhole || table.generations < MIN_GENERATIONS) {
      await writeState(table.deltas(), 0);
      if (exists) await this.#guard(this.#disk.rm(this.path, { force: true }));
      this.size = 0;
      return;
    }
    const { changes, erasures } = table;
    let snapshot = exists && this.#snapshot?.erasures === erasures ? this.#snapshot : undefined;
    if (!snapshot || snapshot.linesSince >= this.size || table.changedSince(snapshot.changes).length > MAX_CHANGED) {
      this.#snapshot = undefined;
      await this.#guard(replaceFile(this.path, this.#linesOf(table), { disk: this.#disk }));
      snapshot = this.#snapshot = { changes, erasures, linesSince: 0 };
    }
    const lives = table.changedSince(snapshot.changes).flatMap(({ id }) => table.deltaOf(id, 0) ?? []);
    snapshot.linesSince += lives.length;
    await writeState(lives, this.size);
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
