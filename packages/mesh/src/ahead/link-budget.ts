/**
 * Limits the writes that precede the messages to one peer, so that they do not fill a thin link. A near peer has no budget until its link
 * proves thin. Any other peer has a token bucket. Acknowledgements measure the link: bytes that have arrived quickly are refunded, and a large
 * burst that has arrived quickly enlarges the bucket.
 */
import { maxLeadingBytes } from "../model/contract.ts";

/** A peer with a longer round trip is distant: ms. Round trips within a data centre stay well below it. */
const nearMs = 10;
/**
 * The first size of the bucket, and the rate at which it fills without acknowledgements. At 128 kbit/s, a full bucket delays a request by a
 * second, and the rate takes a quarter of the link.
 */
const firstBytes = 16 * 1024;
const bytesPerMs = 4;
/**
 * A burst is quick if it takes no longer than a round trip, this jitter, and its transfer at this speed (10 Mbit/s). All peers share the
 * sender's link: when 2 Mbit/s counted as quick, their budgets grew until requests waited for seconds.
 */
const jitterMs = 10;
const quickBytesPerMs = 1250;
/** Size of the bucket in relation to the largest quick burst. So one quick burst of a full first bucket raises it to `maxLeadingBytes`. */
const growth = 8;
/**
 * A burst that trickles in for longer shows a thin link, and the link then counts as thin for `thinMs`. A shorter delay could be a stall of
 * a healthy peer, whose messages must keep their order. `thinMs` is the longest recovery that docs/start/guarantees.md allows.
 */
const slowMs = 250;
const thinMs = 120_000;
/** A peer without a budget is asked for an acknowledgement after this many bytes. Smaller bursts delay a request by at most 33 ms at 2 Mbit/s. */
const measuredBytes = 8 * 1024;

interface Measurement {
  readonly at: number;
  /** The bytes that were queued at that time, and all bytes since the previous measurement. */
  readonly burstBytes: number;
  readonly coveredBytes: number;
}

/** Times are monotonic ms. */
export class LinkBudget {
  /** The quickest round trip of a probe or an acknowledgement. 0 before the first probe. */
  #roundTripMs = 0;
  #thinUntil = 0;
  #bucketBytes = firstBytes;
  /** When the bucket is full again. */
  #paidAt = 0;
  #uncoveredBytes = 0;
  #measurement: Measurement | undefined;

  /**
   * The bytes that may precede a message now. Infinity: there is no budget.
   * @param probedMs see `Swim.roundTripMs`
   */
  room(probedMs: number, now: number): number {
    if (this.#roundTripMs === 0 || probedMs < this.#roundTripMs) this.#roundTripMs = probedMs;
    if (!this.#applies(now)) return Number.POSITIVE_INFINITY;
    return this.#bucketBytes - Math.max(0, this.#paidAt - now) * bytesPerMs;
  }

  /** Charges a burst. Returns whether the peer has to be asked for an acknowledgement. */
  spend(bytes: number, now: number): boolean {
    const applies = this.#applies(now);
    if (applies) this.#paidAt = Math.max(this.#paidAt, now) + bytes / bytesPerMs;
    this.#uncoveredBytes += bytes;
    if (this.#measurement || this.#uncoveredBytes < (applies ? firstBytes / growth : measuredBytes)) return false;
    this.#measurement = { at: now, burstBytes: bytes, coveredBytes: this.#uncoveredBytes };
    this.#uncoveredBytes = 0;
    return true;
  }

  /** @param hasTrickled whether the peer has seen the bytes arrive slowly. A pause or an outage also delays an acknowledgement */
  onAck(hasTrickled: boolean, now: number): void {
    if (this.#measurement === undefined) return;
    const { at, burstBytes, coveredBytes } = this.#measurement;
    this.#measurement = undefined;
    // A busy start can make the first probes slow.
    this.#roundTripMs = Math.min(this.#roundTripMs, now - at);
    const delayMs = now - at - this.#roundTripMs;
    if (hasTrickled && delayMs > slowMs) {
      this.#thinUntil = now + thinMs;
      this.#bucketBytes = firstBytes;
      this.#paidAt = now + firstBytes / bytesPerMs;
    } else if (delayMs <= jitterMs + burstBytes / quickBytesPerMs) {
      this.#paidAt -= coveredBytes / bytesPerMs;
      this.#bucketBytes = Math.min(Math.max(this.#bucketBytes, growth * burstBytes), maxLeadingBytes);
    } else if (hasTrickled && now < this.#thinUntil) {
      // The budget keeps the bursts below `slowMs`, although the link is as thin as before.
      this.#thinUntil = now + thinMs;
    }
  }

  /** The connection has ended, so no acknowledgement will come. */
  onLoss(): void {
    this.#measurement = undefined;
  }

  #applies(now: number): boolean {
    return this.#roundTripMs > nearMs || now < this.#thinUntil;
  }
}
