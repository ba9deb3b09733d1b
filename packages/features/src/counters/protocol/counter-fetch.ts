/**
 * Checks that this node holds every count that one peer held when it was asked: the reverse of `counter-handoff.ts`. A peer without bulk
 * transfers lists its generations in digests, and the usual exchange (`counter-sync.ts`) requests the missing ones. Only the first list of a
 * generation counts, so that the check also ends while members keep counting.
 */
import { BucketCheck } from "./bucket-check.ts";
import type { CounterMessage, Digest } from "./table/counter-codec.ts";
import type { GenerationDelta } from "./table/counter-generation.ts";
import { boundsOf, bucketOf } from "./table/generation-buckets.ts";

/** While more listed generations of a bucket are missing, further lists of it are ignored. */
const maxListed = 1024;
/**
 * An answer with this many packets may be cut, and lack tallies that have changed since the list. Its bucket stays open, but not for more
 * answers than a full table needs.
 */
const fullAnswerPackets = 8;
const maxCutAnswers = 100;

interface Listing {
  /** The peer has listed all of its generations with lower ids. */
  next: bigint;
  /** The listed versions that this node lacks, by id. */
  readonly versions: Map<string, number>;
  /** Number of packets with changes since the last checksums of the peer. */
  packets: number;
  cutAnswers: number;
}

export class CounterFetch extends BucketCheck {
  readonly direction = "pull";
  readonly #listings = new Map<number, Listing>();

  override take(message: CounterMessage): void {
    super.take(message);
    if (message.type === "digest") this.#note(message);
    if (message.type === "delta") this.#countPacket(message.generations[0]);
    if (message.type === "signed") this.#countPacket(message.deltas[0]?.delta);
    if (message.type !== "buckets") return;
    for (const [bucket, listing] of this.#listings) {
      const { next, versions, packets } = listing;
      listing.packets = 0;
      for (const [id, version] of versions) {
        if (this.table.versionOf(id) < version) break;
        versions.delete(id);
      }
      if (versions.size > 0 || next <= BigInt(`0x${boundsOf(bucket).last}`)) continue;
      if (packets >= fullAnswerPackets && listing.cutAnswers++ < maxCutAnswers) this.steps++;
      else this.close(bucket);
    }
  }

  /** Notes a delta that the table has accepted. Returns whether it is a missing generation, or a part of a long one. */
  onMerged({ id, from, to }: GenerationDelta): boolean {
    const versions = this.#listings.get(bucketOf(id))?.versions;
    const isPart = to < (versions?.get(id) ?? 0);
    // A generation with only void tallies never enters the table.
    if (!isPart && versions?.delete(id)) this.steps++;
    return this.open.has(bucketOf(id)) && (from === 0 || isPart);
  }

  #countPacket(first: GenerationDelta | undefined): void {
    const listing = first && this.#listings.get(bucketOf(first.id));
    if (listing) listing.packets++;
  }

  #note(digest: Digest): void {
    const bucket = bucketOf(digest.first);
    const listing = this.#listings.get(bucket) ?? {
      next: BigInt(`0x${boundsOf(bucket).first}`),
      versions: new Map(),
      packets: 0,
      cutAnswers: 0,
    };
    const first = BigInt(`0x${digest.first}`);
    const last = BigInt(`0x${digest.last}`);
    if (!this.open.has(bucket) || first > listing.next || last < listing.next || listing.versions.size > maxListed)
      return;
    this.#listings.set(bucket, listing);
    this.steps++;
    listing.next = last + 1n;
    for (const { id, version } of digest.have)
      if (this.table.versionOf(id) < version) listing.versions.set(id, version);
  }
}
