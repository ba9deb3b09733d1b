/**
 * The generations of a counter table by id. They are grouped into buckets with a checksum each, by which two members find
 * the generations that differ.
 */
import type { CounterGeneration } from "./counter-generation.ts";
import { bucketCount } from "./counter-limits.ts";

export class GenerationBuckets {
  readonly #generations = new Map<string, CounterGeneration>();
  readonly #sums = new Uint32Array(bucketCount);
  /** Ids by bucket; undefined for an empty one. A bucket is sorted when it is read. */
  readonly #buckets: ({ readonly ids: string[]; sorted: boolean } | undefined)[] = [];

  get size(): number {
    return this.#generations.size;
  }

  get(id: string): CounterGeneration | undefined {
    return this.#generations.get(id);
  }

  all(): IterableIterator<CounterGeneration> {
    return this.#generations.values();
  }

  /** Adds a generation that has no tallies yet. */
  add(generation: CounterGeneration): void {
    this.#generations.set(generation.id, generation);
    const bucket = (this.#buckets[bucketOf(generation.id)] ??= { ids: [], sorted: true });
    bucket.ids.push(generation.id);
    bucket.sorted = bucket.ids.length === 1;
  }

  delete(generation: CounterGeneration): void {
    const bucket = bucketOf(generation.id);
    this.#sums[bucket]! -= generation.checksum();
    this.#generations.delete(generation.id);
    const { ids } = this.#buckets[bucket]!;
    ids.splice(ids.indexOf(generation.id), 1);
  }

  /**
   * Updates the bucket's checksum. To be called after each change of a generation.
   * @param before the generation's checksum before the change
   */
  onChange(generation: CounterGeneration, before: number): void {
    this.#sums[bucketOf(generation.id)]! += generation.checksum() - before;
  }

  /** A copy of the buckets' checksums. */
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
}

export function bucketOf(id: string): number {
  return Number.parseInt(id.slice(0, 2), 16) >> 2;
}
