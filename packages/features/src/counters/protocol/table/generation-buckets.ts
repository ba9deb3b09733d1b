/**
 * The generations of a counter table by id. They are grouped into buckets with a checksum each, by which two members find
 * the generations that differ. Indexes by writer and by last change keep daily work independent of the number of generations.
 */
import { fnvText } from "@hearsay/core";
import type { CounterGeneration } from "./counter-generation.ts";
import { bucketCount } from "./counter-limits.ts";

/** Number of lists in the index by writer. A list for each writer would take much memory where each process has a new name. */
const writerSlots = 1024;

export class GenerationBuckets {
  /** Grows with each change of a generation's version or tallies. */
  changes = 0;
  /** The end of a doubly linked list in the order of changes. */
  #latest: CounterGeneration | undefined;
  readonly #byWriter = new Map<number, Set<CounterGeneration>>();
  readonly #generations = new Map<string, CounterGeneration>();
  readonly #sums = new Uint32Array(bucketCount);
  /** Ids by bucket; undefined for an empty one. A bucket is sorted when it is read. */
  readonly #buckets: ({ ids: string[]; sorted: boolean } | undefined)[] = [];

  /** Number of generations. */
  get generations(): number {
    return this.#generations.size;
  }

  /** A generation, read-only but for its proofs. */
  generation(id: string): CounterGeneration | undefined {
    return this.#generations.get(id);
  }

  protected all(): IterableIterator<CounterGeneration> {
    return this.#generations.values();
  }

  /** The generations that have changed since `changes` had this value, the latest first. */
  changedSince(changes: number): CounterGeneration[] {
    const changed: CounterGeneration[] = [];
    for (let one = this.#latest; one && one.changedAt > changes; one = one.earlier) changed.push(one);
    return changed;
  }

  /** The generations of a writer that are not compacted. */
  protected of(writer: string): CounterGeneration[] {
    return [...(this.#byWriter.get(slotOf(writer)) ?? [])].filter((one) => one.writer === writer);
  }

  /** Adds a generation that has no tallies yet. */
  protected addGeneration(generation: CounterGeneration): void {
    this.#generations.set(generation.id, generation);
    const bucket = (this.#buckets[bucketOf(generation.id)] ??= { ids: [], sorted: true });
    bucket.sorted &&= (bucket.ids.at(-1) ?? "") < generation.id;
    bucket.ids.push(generation.id);
    const slot = slotOf(generation.writer);
    if (!generation.compacted) this.#byWriter.set(slot, (this.#byWriter.get(slot) ?? new Set()).add(generation));
  }

  protected compactGeneration(generation: CounterGeneration): void {
    const slot = slotOf(generation.writer);
    const listed = this.#byWriter.get(slot);
    if (listed?.delete(generation) && listed.size === 0) this.#byWriter.delete(slot);
    generation.compact();
  }

  protected deleteGenerations(generations: readonly CounterGeneration[]): void {
    for (const generation of generations) {
      this.#sums[bucketOf(generation.id)]! -= generation.checksum();
      this.#generations.delete(generation.id);
      this.#unlink(generation);
      this.compactGeneration(generation);
    }
    for (const bucket of new Set(generations.map(({ id }) => this.#buckets[bucketOf(id)]!)))
      bucket.ids = bucket.ids.filter((id) => this.#generations.has(id));
  }

  /**
   * Updates the bucket's checksum. To be called after each change of a generation.
   * @param before the generation's checksum before the change
   */
  protected onChange(generation: CounterGeneration, before: number): void {
    this.#sums[bucketOf(generation.id)]! += generation.checksum() - before;
    generation.changedAt = ++this.changes;
    this.#unlink(generation);
    generation.earlier = this.#latest;
    if (this.#latest) this.#latest.later = generation;
    this.#latest = generation;
  }

  /** Checksum of each bucket over ids, versions and contents. Equal checksums mean equal tables, but for a chance of 2^-32 each. */
  checksums(): Uint32Array {
    return this.#sums.slice();
  }

  /** Sorted ids of a bucket. Borrowed until the next change. */
  idsOf(bucket: number): readonly string[] {
    const entry = this.#buckets[bucket];
    if (entry === undefined) return [];
    if (!entry.sorted) {
      entry.ids.sort();
      entry.sorted = true;
    }
    return entry.ids;
  }

  #unlink(generation: CounterGeneration): void {
    const { earlier, later } = generation;
    if (earlier) earlier.later = later;
    if (later) later.earlier = earlier;
    if (generation === this.#latest) this.#latest = earlier;
    generation.earlier = generation.later = undefined;
  }
}

function slotOf(writer: string): number {
  return fnvText(writer) % writerSlots;
}

/** The lowest and the highest possible id of a bucket. */
export function boundsOf(bucket: number): { readonly first: string; readonly last: string } {
  const prefix = (byte: number) => byte.toString(16).padStart(2, "0");
  return { first: prefix(bucket * 4).padEnd(16, "0"), last: prefix(bucket * 4 + 3).padEnd(16, "f") };
}

/** The next lower or higher id. */
export function idBeside(id: string, step: -1n | 1n): string {
  return (BigInt(`0x${id}`) + step).toString(16).padStart(16, "0");
}

export function bucketOf(id: string): number {
  return Number.parseInt(id.slice(0, 2), 16) >> 2;
}
