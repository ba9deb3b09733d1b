/**
 * TCP's congestion control for one direction of a connection (RFC 5681), modelled in rounds: a sender passes one window in each
 * round trip. The window doubles in slow start, halves after a loss, and then grows by one segment a round. On a slow link, the bytes
 * of the window wait in the link's queue, and each acknowledgement makes room for further bytes.
 */
import { maxQueueMs, type Network, segmentBytes, timeoutMarginMs } from "./network.ts";
import type { NetworkNode } from "./sim-node.ts";

/** RFC 6928. */
const initialBytes = 10 * segmentBytes;
/** Without a slow link, paths up to this round trip have no window, because their slow start takes only a few milliseconds: ms. */
const lanRoundTripMs = 2;
/** A queue of this length ends the slow start of a window of this size (RFC 9406; `hystart_low_window` in Linux). */
const hyStart = { queueMs: 16, windowBytes: 16 * segmentBytes };

/** Bytes of a stream that leave together. */
export interface Segment {
  readonly length: number;
  /** When the bytes have passed the slow links of their path: world ms. */
  readonly leavesAt: number;
  /** When the sender may offer further bytes: world ms. */
  readonly nextAt: number;
}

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
  /** The segments on a slow link that are not acknowledged, and the sum of their lengths. */
  readonly #inFlight: { readonly length: number; readonly ackedAt: number }[] = [];
  #inFlightBytes = 0;
  /** Whether a segment of the current round has found the link's buffer full. */
  #hasOverflowed = false;

  constructor(network: Network, from: NetworkNode, to: NetworkNode) {
    this.#network = network;
    this.#from = from;
    this.#to = to;
  }

  /**
   * Sends as many of the bytes as the window and the path's slow links allow. The caller offers the rest at `nextAt`.
   * A full window gives an empty segment. Undefined: all bytes have left at once.
   */
  send(bytes: number, now: number): Segment | undefined {
    const roundTripMs = this.#network.roundTripMs(this.#from, this.#to);
    const hasSlowLink = this.#network.hasSlowLink(this.#from, this.#to);
    if (roundTripMs <= lanRoundTripMs && !hasSlowLink) return undefined;
    if (now >= this.#roundEndsAt) this.#beginRound(roundTripMs, now);
    if (hasSlowLink) return this.#queue(bytes, roundTripMs, now);
    const length = Math.min(bytes, Math.max(0, this.#windowBytes - this.#sentBytes));
    if (length === 0) return { length, leavesAt: now, nextAt: this.#roundEndsAt };
    this.#sentBytes += length;
    this.#lastSentAt = now;
    return length === bytes ? undefined : { length, leavesAt: now, nextAt: now };
  }

  /** A sender with nothing in flight may always queue one segment, so a full buffer slows a connection but never starves it. */
  #queue(bytes: number, roundTripMs: number, now: number): Segment {
    const network = this.#network;
    while (this.#inFlight[0] && this.#inFlight[0].ackedAt <= now) this.#inFlightBytes -= this.#inFlight.shift()!.length;
    const [oldest] = this.#inFlight;
    const roomBytes = this.#windowBytes - this.#inFlightBytes;
    const leastBytes = Math.min(bytes, segmentBytes);
    const isWindowFull = roomBytes < leastBytes;
    if (oldest && (isWindowFull || network.queueMs(this.#from, this.#to, leastBytes, now) > maxQueueMs)) {
      this.#hasOverflowed ||= !isWindowFull;
      return { length: 0, leavesAt: now, nextAt: oldest.ackedAt };
    }
    const { length, leavesAt } = network.queueSegment(this.#from, this.#to, Math.min(bytes, roomBytes), now);
    this.#inFlight.push({ length, ackedAt: leavesAt + roundTripMs });
    this.#inFlightBytes += length;
    this.#sentBytes += length;
    this.#lastSentAt = leavesAt;
    return { length, leavesAt, nextAt: now };
  }

  #beginRound(roundTripMs: number, now: number): void {
    const windowBytes = this.#windowAfterRound(now);
    // An idle sender halves its window for each timeout, and returns to slow start (RFC 2861, section 3).
    const idleTimeouts = Math.floor(Math.max(0, now - this.#lastSentAt) / (roundTripMs + timeoutMarginMs));
    const restartBytes = Math.min(windowBytes, initialBytes);
    this.#windowBytes = Math.floor(Math.max(windowBytes / 2 ** idleTimeouts, restartBytes));
    this.#sentBytes = 0;
    this.#hasOverflowed = false;
    this.#roundEndsAt = now + roundTripMs + this.#network.queueMs(this.#from, this.#to, segmentBytes, now);
  }

  #windowAfterRound(now: number): number {
    const windowBytes = this.#windowBytes;
    if (!this.#network.open(this.#from, this.#to)) return segmentBytes;
    if (this.#hasOverflowed || this.#network.losesSegment(this.#from, this.#to, this.#sentBytes, now)) {
      this.#thresholdBytes = Math.max(Math.floor(windowBytes / 2), 2 * segmentBytes);
      return this.#thresholdBytes;
    }
    if (windowBytes >= hyStart.windowBytes && this.#network.queueMs(this.#from, this.#to, 0, now) > hyStart.queueMs)
      this.#thresholdBytes = Math.min(this.#thresholdBytes, windowBytes);
    // The window grows only as far as the sender uses it.
    if (windowBytes < this.#thresholdBytes)
      return Math.min(Math.max(windowBytes, 2 * this.#sentBytes), this.#thresholdBytes);
    return this.#sentBytes + segmentBytes > windowBytes ? windowBytes + segmentBytes : windowBytes;
  }
}
