/**
 * The lines of the counter log for the changes of other processes. The log needs them only until the next save of the state file.
 * Each line continues the previous line of its generation, which is in the log or in that file.
 */
import { generationLine, type SavedTable } from "../../state/node/store/generation-lines.ts";

/**
 * Further changes wait for the next save, so that the fetch of a large table cannot fill the log: characters. That is a sixteenth of the
 * log's limit.
 */
const MAX_LENGTH = 4 * 1024 * 1024;

export class ReceivedLines {
  readonly #table: SavedTable;
  readonly #savedChanges: () => number;
  /** The version that the lines reach. A generation that was dropped or replaced is another object, and begins again. */
  readonly #versions = new WeakMap<object, number>();
  /** The lines since the last save, each with the table's `changes`. */
  #unsaved: { readonly changes: number; readonly text: string }[] = [];
  #length = 0;
  #changes: number;
  /** The table's `changes` when the full log has last skipped a change. */
  #skippedChanges = 0;

  /** Collects the changes from now on. */
  constructor(table: SavedTable, savedChanges: () => number) {
    this.#table = table;
    this.#savedChanges = savedChanges;
    this.#changes = table.changes;
  }

  /** Whether the lines lack a change, are as large as the state file, or approach their limit. */
  isSaveDue(savedBytes: number): boolean {
    this.#collect();
    return this.#skippedChanges > this.#savedChanges() || this.#length >= Math.min(savedBytes, MAX_LENGTH / 2);
  }

  /** The lines that the state file lacks, and that were made after the table's `changes` had this value. */
  since(changes: number): string {
    this.#collect();
    const lines = this.#unsaved.slice(this.#unsaved.findLastIndex((line) => line.changes <= changes) + 1);
    return lines.map(({ text }) => text).join("");
  }

  #collect(): void {
    const [table, saved] = [this.#table, this.#savedChanges()];
    if (this.#unsaved.length > 0 && this.#unsaved[0]!.changes <= saved) {
      this.#unsaved = this.#unsaved.filter(({ changes }) => changes > saved);
      this.#length = this.#unsaved.reduce((sum, { text }) => sum + text.length, 0);
    }
    for (const generation of table.changedSince(Math.max(this.#changes, saved))) {
      if (this.#length >= MAX_LENGTH) {
        this.#skippedChanges = table.changes;
        break;
      }
      const isOwn = table.ownIds.includes(generation.id);
      const delta = isOwn ? undefined : table.deltaOf(generation.id, this.#versions.get(generation) ?? 0);
      if (delta === undefined) continue;
      const text = generationLine(delta);
      this.#versions.set(generation, delta.to);
      this.#unsaved.push({ changes: table.changes, text });
      this.#length += text.length;
    }
    this.#changes = table.changes;
  }
}
