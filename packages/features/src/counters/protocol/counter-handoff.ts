/**
 * Checks that one peer holds every count that this node holds, so that this node can leave without losing one. As in
 * `handoff.ts`, deliberately wrong checksums make the peer answer with its own checksums, and then with the generations
 * in each bucket.
 */
import type { CounterMessage } from "./counter-codec.ts";
import { bucketCount } from "./counter-limits.ts";
import type { CounterTable } from "./counter-table.ts";
import { bucketOf } from "./generation-buckets.ts";

/** Maximum number of buckets in one question: about as many as one answer can describe. */
const maxQuestions = 8;

/**
 * Asks for the peer's checksums, or for its generations in the buckets of the first open items.
 * @param sums bucket checksums of the peer, once received
 */
export function questionFor<T>(
  table: CounterTable,
  sums: Uint32Array | undefined,
  open: Iterable<T>,
  bucketFor: (item: T) => number,
): CounterMessage {
  if (sums === undefined)
    return { type: "summary", checksum: ~table.checksums().reduce((all, one) => (all + one) >>> 0, 0) >>> 0 };
  const asked = new Set<number>();
  for (const item of open) if (asked.add(bucketFor(item)).size === maxQuestions) break;
  return { type: "buckets", checksums: sums.map((sum, bucket) => (asked.has(bucket) ? ~sum : sum)) };
}

export class CounterHandoff {
  readonly peer: string;
  readonly #table: CounterTable;
  /** Bucket checksums of the peer, once received. */
  #sums: Uint32Array | undefined;
  /** Ids of generations that the peer has not confirmed. */
  readonly #open = new Set<string>();

  constructor(peer: string, table: CounterTable) {
    this.peer = peer;
    this.#table = table;
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      for (const id of table.idsOf(bucket)) if (table.versionOf(id) > 0) this.#open.add(id);
    }
  }

  /** Whether the peer has confirmed everything. */
  get isDone(): boolean {
    return this.#open.size === 0;
  }

  /** Number of generations that the peer has not confirmed. */
  get remaining(): number {
    return this.#open.size;
  }

  question(): CounterMessage {
    return questionFor(this.#table, this.#sums, this.#open, bucketOf);
  }

  /** Evaluates a message from the peer. */
  take(message: CounterMessage): void {
    if (message.type === "buckets") {
      this.#sums = message.checksums;
      const ours = this.#table.checksums();
      for (const id of this.#open) {
        const bucket = bucketOf(id);
        if (ours[bucket] === message.checksums[bucket]) this.#open.delete(id);
      }
    } else if (message.type === "digest") {
      message.have.forEach(({ id, version }, i) => {
        const ours = this.#table.versionOf(id);
        const isSame = version === ours && message.contents[i] === this.#table.contentOf(id);
        if (isSame || version > ours) this.#open.delete(id);
      });
    }
  }
}
