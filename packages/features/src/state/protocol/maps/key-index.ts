/**
 * An ordered index of a map's live keys, so that a count or a range costs no walk of the map. It is a sorted list in chunks, like the
 * leaves of a B-tree. A write replaces its chunk with a copy, so a reader keeps a snapshot at the cost of the list of chunks.
 */

interface Keyed {
  readonly key: string;
}

export interface SortedKeys<T> {
  readonly size: number;
  /**
   * The entries in order of keys, as they are at the first read of the result.
   * @param after only keys that sort after this one
   */
  select(prefix?: string, after?: string): Iterable<T>;
}

export const noKeys: SortedKeys<never> = { size: 0, select: () => [] };

/** A chunk is split from twice this length on, and merged with the next chunk below a quarter of it. */
const chunkLength = 64;

export class KeyIndex<T extends Keyed> implements SortedKeys<T> {
  readonly #all: () => T[];
  #size: number;
  /** None of them is empty. Undefined until the first `select`, so that writes are not sorted for a program that only counts. */
  #chunks: (readonly T[])[] | undefined;

  /** @param all returns a new array of the map's present entries. The map must pass each later change to `update` */
  constructor(all: () => T[]) {
    this.#all = all;
    this.#size = all().length;
  }

  get size(): number {
    return this.#size;
  }

  /** @param entry undefined: the key has no value any more */
  update(key: string, existed: boolean, entry: T | undefined): void {
    this.#size += Number(entry !== undefined) - Number(existed);
    const chunks = this.#chunks;
    if (chunks === undefined || (!existed && entry === undefined)) return;
    const at = chunkOf(chunks, key);
    const chunk = chunks[at]?.slice() ?? [];
    const position = positionOf(chunk, key);
    if (entry === undefined) chunk.splice(position, 1);
    else if (existed) chunk[position] = entry;
    else chunk.splice(position, 0, entry);
    if (chunk.length < chunkLength / 4) chunks.splice(at, 2, ...split(chunk.concat(chunks[at + 1] ?? [])));
    else if (chunk.length < 2 * chunkLength) chunks[at] = chunk;
    else chunks.splice(at, 1, ...split(chunk));
  }

  *select(prefix = "", after?: string): Iterable<T> {
    this.#chunks ??= split(this.#all().sort((a, b) => (a.key < b.key ? -1 : 1)));
    const start = after !== undefined && after > prefix ? after : prefix;
    const chunks = this.#chunks.slice(chunkOf(this.#chunks, start));
    let position = positionOf(chunks[0] ?? [], start);
    for (const chunk of chunks) {
      for (; position < chunk.length; position++) {
        const entry = chunk[position]!;
        if (!entry.key.startsWith(prefix)) return;
        if (entry.key !== after) yield entry;
      }
      position = 0;
    }
  }
}

/** Divides sorted entries into chunks of about equal length. */
function split<T>(entries: readonly T[]): T[][] {
  const count = Math.ceil(entries.length / chunkLength);
  const border = (index: number) => Math.floor((index * entries.length) / count);
  return Array.from({ length: count }, (_, index) => entries.slice(border(index), border(index + 1)));
}

/** The index of the chunk that holds the key, or would hold it. */
function chunkOf(chunks: readonly (readonly Keyed[])[], key: string): number {
  return bisect(chunks.length - 1, (index) => chunks[index + 1]![0]!.key <= key);
}

/** The number of entries before the key. */
function positionOf(chunk: readonly Keyed[], key: string): number {
  return bisect(chunk.length, (index) => chunk[index]!.key < key);
}

/** The first index that fails the test, or `length`. All indexes that pass must come first. */
function bisect(length: number, passes: (index: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
