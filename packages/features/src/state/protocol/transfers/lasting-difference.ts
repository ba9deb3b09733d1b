/**
 * Distinguishes a lasting difference between this node and its peers from updates that are still spreading. Exchanges
 * examine only part of a large difference; the rest counts as missing once it has lasted for a few rounds. If the
 * stream opened for it then transfers little compared with the keys that it listed, the next difference must last twice
 * as long.
 */

/** Rounds that a difference must last, initially. */
const firstBackoff = 3;
const longestBackoff = 64;
/** Rounds without a large difference after which the next one counts as new. */
const gapRounds = 2;

export class LastingDifference {
  readonly #roundMs: number;
  #backoff = firstBackoff;
  /** Monotonic ms. */
  #since = Number.POSITIVE_INFINITY;
  #seenAt = Number.NEGATIVE_INFINITY;

  constructor(roundMs: number) {
    this.#roundMs = roundMs;
  }

  /**
   * Records that an exchange has left a possibly large difference unexamined. Returns whether to open a stream for it.
   * @param isLarge the difference is certainly large: then the answer is yes, unless the last stream was unproductive
   */
  see(now: number, isLarge: boolean): boolean {
    if (now - this.#seenAt > gapRounds * this.#roundMs) this.#since = now;
    this.#seenAt = now;
    if (isLarge && this.#backoff === firstBackoff) return true;
    return now - this.#since >= this.#backoff * this.#roundMs;
  }

  /**
   * Records the result of a stream opened for the difference.
   * @param wasUseful whether it transferred a good part of what it listed
   */
  onStream(wasUseful: boolean): void {
    this.#seenAt = Number.NEGATIVE_INFINITY;
    this.#backoff = wasUseful ? firstBackoff : Math.min(2 * this.#backoff, longestBackoff);
  }
}
