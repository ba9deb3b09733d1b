/**
 * Limits the rate of transfers: a token bucket that may go into debt. A transfer of any size may start as soon as there is no debt,
 * and its size is then the debt of the next one. So a chunk that is larger than a second's share needs no special case.
 */
export class Pacer {
  readonly #bytesPerMs: number;
  readonly #burstBytes: number;
  #bytes = 0;
  #updatedAt: number;

  /** @param bytesPerSecond Infinity: no limit */
  constructor(bytesPerSecond: number, now = 0) {
    this.#bytesPerMs = bytesPerSecond / 1000;
    // Makes up for timers that fire late.
    this.#burstBytes = bytesPerSecond / 20;
    this.#updatedAt = now;
  }

  /** Time until the next transfer may start: ms. */
  waitMs(now: number): number {
    if (this.#bytesPerMs === Number.POSITIVE_INFINITY) return 0;
    this.#update(now);
    return this.#bytes >= 0 ? 0 : -this.#bytes / this.#bytesPerMs;
  }

  /** Counts a transfer. Several may be counted ahead: the wait of the next one then includes them. */
  take(bytes: number, now: number): void {
    this.#update(now);
    this.#bytes -= bytes;
  }

  #update(now: number): void {
    this.#bytes = Math.min(this.#burstBytes, this.#bytes + (now - this.#updatedAt) * this.#bytesPerMs);
    this.#updatedAt = now;
  }
}
