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

  question(): CounterMessage {
    if (this.#sums === undefined) {
      const sum = this.#table.checksums().reduce((all, one) => (all + one) >>> 0, 0);
      return { type: "summary", checksum: ~sum >>> 0 };
    }
    const checksums = this.#sums.slice();
    const asked = new Set<number>();
    for (const id of this.#open) {
      if (asked.size === maxQuestions) break;
      asked.add(bucketOf(id));
    }
    for (const bucket of asked) checksums[bucket] = ~checksums[bucket]!;
    return { type: "buckets", checksums };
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
