/** A bounded table of fixed-window counters. A key's window begins with its first hit. */

const MAX_KEYS = 500_000;
/** Shortest time between two removals of ended windows, unless the table is full: ms. */
const SWEEP_MS = 10_000;

/**
 * `amount` 0 only reads, and a negative one refunds. With `penalty`, each hit beyond `max` starts the window again: 1 with the same
 * length, 2 with twice the last length.
 */
export type Hit = readonly [key: string, windowMs: number, amount: number, max?: number, penalty?: 1 | 2];
export type Count = readonly [hits: number, remainingMs: number];

export class Windows {
  /** Number of windows that were removed before their end. */
  evicted = 0;
  /** The oldest first. */
  readonly #windows = new Map<string, { hits: number; endsAt: number }>();
  #sweepAt = 0;

  get size(): number {
    return this.#windows.size;
  }

  /** @param now monotonic ms */
  count([key, windowMs, amount, max = 0, penalty]: Hit, now: number): Count {
    if (now >= this.#sweepAt || this.size >= MAX_KEYS) this.#sweep(now);
    let window = this.#windows.get(key);
    if (!window || window.endsAt <= now || window.hits + amount <= 0) {
      if (window) this.#windows.delete(key);
      if (amount <= 0) return [0, 0];
      window = { hits: 0, endsAt: now + windowMs };
      this.#windows.set(key, window);
    }
    window.hits += amount;
    if (penalty && window.hits > max)
      window.endsAt = now + Math.min(windowMs * penalty ** (window.hits - max - 1), 2 ** 52);
    return [window.hits, Math.round(window.endsAt - now)];
  }

  /** A full table loses a tenth of its keys, so that it is not searched for each hit. */
  #sweep(now: number): void {
    const keep = this.size >= MAX_KEYS ? 0.9 * MAX_KEYS : MAX_KEYS;
    this.#sweepAt = now + SWEEP_MS;
    for (const [key, { endsAt }] of this.#windows) if (endsAt <= now) this.#windows.delete(key);
    for (const key of this.#windows.keys()) {
      if (this.size <= keep) return;
      this.#windows.delete(key);
      this.evicted++;
    }
  }
}
