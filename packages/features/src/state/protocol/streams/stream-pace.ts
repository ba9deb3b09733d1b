/**
 * Congestion control for the streams of `offers.ts`. A receiver applies only a whole message.
 * So the durations of recent streams set the size of the next chunk, and tell offers and anti-entropy to send less.
 */
import { setNewest } from "@hearsay/core";
import type { PeerLink } from "@hearsay/mesh/links/peer-link";
import { congestedMs } from "@hearsay/mesh/links/speed";

/**
 * Intended duration of a chunk, beyond its round trips: ms. Longer chunks need fewer streams, but hold back later writes, and a failed
 * stream loses more.
 */
const chunkMs = 1000;
/** The smallest chunk takes 3 s at 10 kB/s, well within the timeout of a stream. The largest bounds the work of one turn. */
export const minChunkBytes = 32 * 1024;
export const maxChunkBytes = 1024 * 1024;
/** Largest ratio of an assumed speed to a measured one. A link may pass a short burst much faster than a long transfer. */
export const maxGrowth = 8;
/** Maximum number of peers whose last chunk is remembered. Offers wait for as many (`offers.ts`). */
const maxPeers = 32;

/**
 * "served": a peer has pulled writes from this node. "failed": a pull got no reply. "blocked": a pull did not even connect.
 * "slow": a stream was delayed by more than `congestedMs`. "saturated": a stream has a full list of offers or wants, and no such stream has
 * been fast since.
 */
type Observation = "served" | "failed" | "blocked" | "slow" | "saturated";

export class StreamPace {
  readonly #memoryMs: number;
  readonly #observedAt = new Map<Observation, number>();
  /** By address: the last chunk that the peer has pulled. */
  readonly #chunks = new Map<string, { readonly bytes: number; readonly at: number }>();

  /** @param memoryMs how long an observation counts */
  constructor(memoryMs: number) {
    this.#memoryMs = memoryMs;
  }

  isRecent(observation: Observation, now: number): boolean {
    return now - (this.#observedAt.get(observation) ?? Number.NEGATIVE_INFINITY) < this.#memoryMs;
  }

  /** How long a pull may take before another peer is asked for the same items: ms. On a congested link that would add to the load. */
  pullTimeoutMs(now: number): number {
    return this.isRecent("slow", now) || this.isRecent("saturated", now) ? this.#memoryMs : chunkMs;
  }

  onReply(link: PeerLink, tookMs: number, hadFullList: boolean, now: number): void {
    // The handshake and the request each take a round trip.
    if (link.delayMs(tookMs, 2, now, link.handshakeMs) > congestedMs) this.#observedAt.set("slow", now);
    else if (hadFullList) this.#observedAt.delete("saturated");
  }

  onFullList(now: number): void {
    this.#observedAt.set("saturated", now);
  }

  /** @param deadline of the stream: monotonic ms */
  onFailure(kind: "failed" | "blocked", deadline: number): void {
    this.#observedAt.set(kind, deadline);
  }

  onServed(address: string, bytes: number, now: number): void {
    this.#observedAt.set("served", now);
    setNewest(this.#chunks, address, { bytes, at: now }, maxPeers);
  }

  /** Size of the next chunk for a peer: bytes. A peer pulls again only when the last chunk has arrived, which shows the link's speed. */
  chunkBytes(address: string, link: PeerLink, now: number): number {
    const last = this.#chunks.get(address);
    if (last === undefined) return minChunkBytes;
    const tookMs = now - last.at;
    const bytes = (last.bytes * chunkMs) / Math.max(1, tookMs - link.distanceMs(last.bytes), tookMs / maxGrowth);
    return Math.min(Math.max(bytes, minChunkBytes), maxChunkBytes);
  }
}
