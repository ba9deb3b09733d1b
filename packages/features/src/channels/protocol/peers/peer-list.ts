/**
 * This node's copy of the subscriptions of a peer's process, which is the peer's `OwnList`. The copy begins empty, at version 0.
 * `take` advances it by one batch of changes, and `clear` returns it to version 0.
 */
import type { List } from "./list-messages.ts";

/** A subscription of the peer. */
interface Listing {
  readonly version: number;
  /** When the subscription began, and when it was announced: ms. */
  since: number;
  readonly at: number;
}

/** A subscription has begun or ended. */
type ListingChange = readonly [channel: string, isListed: boolean];

export class PeerList {
  /** By channel. Undefined until a batch has a change, because many members have no subscription. */
  #listings: Map<string, Listing> | undefined;
  #version = 0;
  /** See `OwnList.floor`. */
  #floor = 0;

  /** The copy has all changes up to this version. */
  get version(): number {
    return this.#version;
  }

  /** Number of subscriptions. */
  get size(): number {
    return this.#listings?.size ?? 0;
  }

  /** Whether `clear` would free memory. */
  get holdsMemory(): boolean {
    return this.#listings !== undefined;
  }

  get(channel: string): Readonly<Listing> | undefined {
    return this.#listings?.get(channel);
  }

  /** Returns whether the copy must be cleared, because the peer has forgotten ends of subscriptions that the copy lacks. */
  raiseFloor(floor: number): boolean {
    if (floor <= this.#floor) return false;
    this.#floor = floor;
    return floor > this.#version;
  }

  /**
   * Applies a batch whose base the copy has. A repeated batch only improves the estimates of when its subscriptions began.
   * @param sentAt when the peer has sent the batch, by this node's clock
   * @param askedAt when this node has asked for the whole list. Undefined: that list has arrived, so the batch has news
   * @param onCurrent called for each subscription of the batch that the copy holds
   */
  take(
    { changes, upTo }: List,
    sentAt: number,
    askedAt: number | undefined,
    onCurrent: (channel: string, since: number) => void,
  ): ListingChange[] {
    const isNew = upTo > this.#version;
    const changed: ListingChange[] = [];
    for (const { channel, version, ageMs } of changes) {
      this.#listings ??= new Map();
      const listings = this.#listings;
      const isNews = isNew && listings.get(channel)?.version !== version;
      if (isNews && listings.delete(channel)) changed.push([channel, false]);
      if (ageMs === undefined) continue;
      const since = sentAt - ageMs;
      if (isNews) {
        listings.set(channel, { version, since, at: askedAt === undefined ? sentAt : Math.max(since, askedAt) });
        changed.push([channel, true]);
      }
      const listing = listings.get(channel);
      if (listing?.version !== version) continue;
      // The message with the shortest delay gives the best estimate.
      listing.since = Math.min(listing.since, since);
      onCurrent(channel, listing.since);
    }
    this.#version = Math.max(this.#version, upTo);
    return changed;
  }

  /** Forgets all subscriptions, and returns their channels. */
  clear(): string[] {
    const channels = [...(this.#listings?.keys() ?? [])];
    this.#listings = undefined;
    this.#version = 0;
    return channels;
  }
}
