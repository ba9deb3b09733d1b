/**
 * Flow control for the streams that bring writes to this node: its pulls, and the pushes that it has asked for. These streams share
 * the node's link, and a stream that times out loses its whole part. So on a congested link only two of them run at a time.
 */
import { setNewest } from "@hearsay/core";

/** Number of streams that fill a congested link. One slow peer thus leaves a stream to the other peers. */
const fullAt = 2;
/** A part is meant to take a second or two. A longer wait points to congestion: ms. */
const overdueMs = 2000;
/** A receiver does not see a push before its end, so it expects a push for this many time limits of a stream. */
const expectedTimeouts = 3;
const maxPeers = 32;

export class Inflow {
  readonly #timeoutMs: number;
  /** By the sender's address: since when this node has been waiting for its reply, or for its push, in monotonic ms. */
  readonly #pulls = new Map<string, number>();
  readonly #pushes = new Map<string, number>();
  /** When a sender's writes were last overdue: monotonic ms. */
  #overdueAt = Number.NEGATIVE_INFINITY;

  constructor(streamTimeoutMs: number) {
    this.#timeoutMs = streamTimeoutMs;
  }

  beginPull(address: string, now: number): void {
    this.#pulls.set(address, now);
  }

  endPull(address: string): void {
    this.#pulls.delete(address);
  }

  expectPush(address: string, now: number): void {
    setNewest(this.#pushes, address, now, maxPeers);
  }

  onPush(address: string): void {
    this.#pushes.delete(address);
  }

  /** Whether further pulls and repairs should wait. */
  isFull(now: number): boolean {
    for (const [address, since] of this.#pushes)
      if (now >= since + expectedTimeouts * this.#timeoutMs) this.#pushes.delete(address);
    if (this.#pulls.size + this.#pushes.size < fullAt) return false;
    if (now >= Math.min(...this.#pulls.values(), ...this.#pushes.values()) + overdueMs) this.#overdueAt = now;
    return now < this.#overdueAt + this.#timeoutMs;
  }
}
