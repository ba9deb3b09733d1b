/**
 * Checks that one peer holds every count that this node holds, so that this node can leave without losing one. A peer without bulk
 * transfers confirms generations by its digests, and the usual exchange (`counter-sync.ts`) sends the missing ones.
 */
import { BucketCheck } from "./bucket-check.ts";
import type { CounterMessage, Digest } from "./table/counter-codec.ts";
import type { CounterTable } from "./table/counter-table.ts";
import { bucketOf } from "./table/generation-buckets.ts";

export class CounterHandoff extends BucketCheck {
  readonly direction = "push";
  /** By bucket and id: this node's version at the first digest of the bucket, and the peer's. Later additions do not prolong the check. */
  readonly #unconfirmed: Map<string, { readonly needed: number; held: number }>[] = [];

  constructor(peer: string, table: CounterTable) {
    super(peer, table);
    for (const bucket of this.open)
      if (!table.idsOf(bucket).some((id) => table.versionOf(id) > 0)) this.open.delete(bucket);
  }

  override take(message: CounterMessage): void {
    super.take(message);
    if (message.type !== "digest") return;
    for (const bucket of this.open)
      if (bucket >= bucketOf(message.first) && bucket <= bucketOf(message.last)) this.#confirm(bucket, message);
  }

  #confirm(bucket: number, { have, contents }: Digest): void {
    const { table } = this;
    this.#unconfirmed[bucket] ??= new Map(
      table.idsOf(bucket).map((id) => [id, { needed: table.versionOf(id), held: 0 }]),
    );
    const unconfirmed = this.#unconfirmed[bucket];
    have.forEach(({ id, version }, i) => {
      const entry = unconfirmed.get(id);
      if (entry === undefined) return;
      if (version > entry.held) this.steps++;
      entry.held = Math.max(entry.held, version);
      const isConflict = version === table.versionOf(id) && contents[i] !== table.contentOf(id);
      if (version >= entry.needed && !isConflict) unconfirmed.delete(id);
    });
    for (const id of unconfirmed.keys()) if (table.versionOf(id) > 0) return;
    this.close(bucket);
  }
}
