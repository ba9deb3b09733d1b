/**
 * Retransmission timeout, computed from measured round-trip times as in TCP (RFC 6298, section 2): a ping without an ack within
 * this time is probably lost.
 */
export class RoundTrips {
  #smoothedMs = 0;
  /** Mean deviation from the smoothed round-trip time. Infinity before the first measurement. */
  #variationMs = Number.POSITIVE_INFINITY;

  /** ms; Infinity before the first measurement. */
  get timeoutMs(): number {
    return this.#smoothedMs + 4 * this.#variationMs;
  }

  add(ms: number): void {
    if (this.#variationMs === Number.POSITIVE_INFINITY) {
      this.#smoothedMs = ms;
      this.#variationMs = ms / 2;
      return;
    }
    this.#variationMs += (Math.abs(ms - this.#smoothedMs) - this.#variationMs) / 4;
    this.#smoothedMs += (ms - this.#smoothedMs) / 8;
  }
}
