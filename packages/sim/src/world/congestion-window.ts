/**
 * TCP's congestion control for one direction of a connection (RFC 5681), modelled in rounds: a sender passes one window in each
 * round trip. The window doubles in slow start, halves after a loss, and then grows by one segment a round.
 */
import { type Network, type Segment, segmentBytes } from "./network.ts";
import type { NetworkNode } from "./sim-node.ts";

/** RFC 6928. */
const initialBytes = 10 * segmentBytes;
/** Paths up to this round trip have no window, because their slow start takes only a few milliseconds: ms. */
const lanRoundTripMs = 2;
/** Linux's retransmission timeout exceeds the round trip by at least this time: ms. */
const timeoutMarginMs = 200;

export class CongestionWindow {
  readonly #network: Network;
  readonly #from: NetworkNode;
  readonly #to: NetworkNode;
  #windowBytes = initialBytes;
  /** Slow start ends at this window (`ssthresh`). */
  #thresholdBytes = Number.POSITIVE_INFINITY;
  /** Bytes sent in the current round. */
  #sentBytes = 0;
  /** World ms. */
  #roundEndsAt = 0;
  #lastSentAt = 0;

  constructor(network: Network, from: NetworkNode, to: NetworkNode) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  /**
   * Sends as many of the bytes as the window and the path's slow links allow. The caller offers the rest at the segment's time.
   * A full window gives an empty segment. Undefined: all bytes have left at once.
   */
  send(bytes: number, now: number): Segment | undefined {
    const roundTripMs = this.#network.roundTripMs(this.#from, this.#to);
    if (roundTripMs <= lanRoundTripMs) return this.#network.queueSegment(this.#from, this.#to, bytes, now);
    if (now >= this.#roundEndsAt) this.#beginRound(roundTripMs, now);
    const allowed = Math.min(bytes, this.#windowBytes - this.#sentBytes);
    if (allowed === 0) return { length: 0, at: this.#roundEndsAt };
    const segment = this.#network.queueSegment(this.#from, this.#to, allowed, now) ?? { length: allowed, at: now };
    this.#sentBytes += segment.length;
    this.#lastSentAt = segment.at;
    return segment.length === bytes && segment.at === now ? undefined : segment;
  }

  #beginRound(roundTripMs: number, now: number): void {
    const windowBytes = this.#windowAfterRound(now);
    // An idle sender halves its window for each timeout, and returns to slow start (RFC 2861, section 3).
    const idleTimeouts = Math.floor((now - this.#lastSentAt) / (roundTripMs + timeoutMarginMs));
    const restartBytes = Math.min(windowBytes, initialBytes);
    this.#windowBytes = Math.floor(Math.max(windowBytes / 2 ** idleTimeouts, restartBytes));
    this.#sentBytes = 0;
    this.#roundEndsAt = now + roundTripMs;
  }

  #windowAfterRound(now: number): number {
    const windowBytes = this.#windowBytes;
    if (!this.#network.open(this.#from, this.#to)) return segmentBytes;
    if (this.#network.losesSegment(this.#from, this.#to, this.#sentBytes, now)) {
      this.#thresholdBytes = Math.max(Math.floor(windowBytes / 2), 2 * segmentBytes);
      return this.#thresholdBytes;
    }
    // The window grows only as far as the sender uses it.
    if (windowBytes < this.#thresholdBytes)
      return Math.min(Math.max(windowBytes, 2 * this.#sentBytes), this.#thresholdBytes);
    return this.#sentBytes === windowBytes ? windowBytes + segmentBytes : windowBytes;
  }
}
