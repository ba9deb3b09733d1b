/**
 * Congestion control for the streams of `offers.ts`. A receiver applies only a whole message.
 * So the durations of recent streams set the size of the next chunk, and tell offers and anti-entropy to send less.
 */
import { type Lateness, setNewest } from "@hearsay/core";
import { maxDistanceMs, roundTripsFor } from "./distance.ts";

/**
 * A delay beyond the distance to a peer that points to a congested link: ms. A smallest chunk takes that long at 80 kB/s. Lower values take
 * jitter for congestion.
 */
const slowMs = 400;
/** Turns of the event loop that a stream needs, on both sides together. A late process is no slow link. */
const turnsPerStream = 6;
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
/** Maximum number of peers whose last chunk and fastest stream are remembered. Offers wait for as many (`offers.ts`). */
const maxPeers = 32;

/**
 * "served": a peer has pulled writes from this node. "failed": a pull got no reply. "blocked": a pull did not even connect.
 * "slow": a stream was delayed by more than `slowMs`. "saturated": a stream has a full list of offers or wants, and no such stream has
 * been fast since.
 */
type Observation = "served" | "failed" | "blocked" | "slow" | "saturated";

export class StreamPace {
  readonly #lateness: Lateness | undefined;
  readonly #memoryMs: number;
  readonly #observedAt = new Map<Observation, number>();
  /** By address: the last chunk that the peer has pulled. */
  readonly #chunks = new Map<string, { readonly bytes: number; readonly at: number }>();
  /** By address: the duration of the fastest stream, as a measure of the distance. */
  readonly #fastestMs = new Map<string, number>();
  /** By address: the quickest handshake. */
  readonly #roundTripMs = new Map<string, number>();

  /** @param memoryMs how long an observation counts */
  constructor(memoryMs: number, lateness: Lateness | undefined) {
    this.#lateness = lateness;
    this.#memoryMs = memoryMs;
  }

  isRecent(observation: Observation, now: number): boolean {
    return now - (this.#observedAt.get(observation) ?? Number.NEGATIVE_INFINITY) < this.#memoryMs;
  }

  /** How long a pull may take before another peer is asked for the same items: ms. On a congested link that would add to the load. */
  pullTimeoutMs(now: number): number {
    return this.isRecent("slow", now) || this.isRecent("saturated", now) ? this.#memoryMs : chunkMs;
  }

  onHandshake(address: string, tookMs: number): void {
    setNewest(this.#roundTripMs, address, Math.min(tookMs, this.#roundTripMs.get(address) ?? maxDistanceMs), maxPeers);
  }

  onReply(address: string, tookMs: number, hadFullList: boolean, now: number): void {
    const fastestMs = this.#fastestMs.get(address);
    setNewest(this.#fastestMs, address, Math.min(tookMs, fastestMs ?? maxDistanceMs), maxPeers);
    const expectedMs = (fastestMs ?? 0) + turnsPerStream * (this.#lateness?.ms(now) ?? 0);
    if (tookMs > expectedMs + slowMs) this.#observedAt.set("slow", now);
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
  chunkBytes(address: string, now: number): number {
    const last = this.#chunks.get(address);
    if (last === undefined) return minChunkBytes;
    const tookMs = now - last.at;
    const distanceMs = roundTripsFor(last.bytes) * (this.#roundTripMs.get(address) ?? 0);
    const bytes = (last.bytes * chunkMs) / Math.max(1, tookMs - distanceMs, tookMs / maxGrowth);
    return Math.min(Math.max(bytes, minChunkBytes), maxChunkBytes);
  }
}
