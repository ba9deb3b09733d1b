/**
 * The latest deletions of shared keys whose tombstones were dropped, each as a hash of the key and a stamp. A line states that all
 * earlier writes of its key are obsolete. A line says nothing about other keys, so it holds however long a node was away.
 * A merge keeps the later stamp of each key, then the latest lines. So the result does not depend on the order of merges.
 */
import { finish, hashNumber, hashText } from "@hearsay/mesh/peers/hash";
import { HashTree } from "../codec/hash-tree.ts";
import { compareStamps, noStamp, type Stamp } from "../codec/hlc.ts";
import { keyIdOf } from "../codec/key-id.ts";
import { type DeletionLine, maxDeletions, type SharedWrite } from "../codec/messages.ts";

export class DeletionRecord {
  readonly tree = new HashTree();
  readonly #byId = new Map<string, DeletionLine>();
  readonly #lines: DeletionLine[] = [];

  /** Oldest first. */
  get lines(): readonly DeletionLine[] {
    return this.#lines;
  }

  get latest(): Stamp {
    return this.#lines.at(-1) ?? noStamp;
  }

  /** The record may have lost the deletions before this time: wall-clock ms. 0 until it is full. */
  get horizonMs(): number {
    return this.#lines.length < maxDeletions ? 0 : this.#lines[0]!.ms;
  }

  get(id: string): DeletionLine | undefined {
    return this.#byId.get(id);
  }

  /** Whether the key was deleted after this write. */
  covers(write: SharedWrite): boolean {
    return compareStamps(write, this.latest) < 0 && compareStamps(write, this.get(keyIdOf(write.key)) ?? noStamp) < 0;
  }

  /** Whether this record has no later stamp for the key of a peer's line. */
  isCurrent(line: DeletionLine): boolean {
    return compareStamps(line, this.get(line.id) ?? noStamp) >= 0;
  }

  /** Returns whether the line was new. */
  add(line: DeletionLine): boolean {
    const known = this.get(line.id);
    if (known && compareStamps(line, known) <= 0) return false;
    if (known) this.#remove(known);
    this.#lines.splice(this.#indexOf(line), 0, line);
    this.#byId.set(line.id, line);
    this.tree.set(line.id, finish(hashNumber(line.count, hashNumber(line.ms, hashText(line.id)))));
    if (this.#lines.length > maxDeletions) this.#remove(this.#lines[0]!);
    return true;
  }

  dropAfter(wallMs: number): void {
    while (this.#lines.length > 0 && this.latest.ms > wallMs) this.#remove(this.#lines.at(-1)!);
  }

  #remove(line: DeletionLine): void {
    this.#lines.splice(this.#indexOf(line), 1);
    this.#byId.delete(line.id);
    this.tree.delete(line.id);
  }

  /** Number of lines before this line, by stamp and then by id. */
  #indexOf(line: DeletionLine): number {
    let low = 0;
    let high = this.#lines.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.#lines[middle]!;
      const order = compareStamps(other, line);
      if (order < 0 || (order === 0 && other.id < line.id)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
