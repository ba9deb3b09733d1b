/** A sliding window over the hits and misses of the last minute, for the dashboard's hit ratio. */

const SLOT_MS = 5000;
const SLOTS = 12;

export class RecentReads {
  /** A ring buffer. `period` counts the multiples of `SLOT_MS` on the monotonic clock. */
  readonly #slots: { readonly period: number; hits: number; misses: number }[] = [];

  add(outcome: "hits" | "misses", now: number): void {
    const period = Math.floor(now / SLOT_MS);
    const place = period % SLOTS;
    if (this.#slots[place]?.period !== period) this.#slots[place] = { period, hits: 0, misses: 0 };
    this.#slots[place]![outcome]++;
  }

  counts(now: number) {
    const recent = this.#slots.filter(({ period }) => period > now / SLOT_MS - SLOTS);
    const sumOf = (outcome: "hits" | "misses") => recent.reduce((sum, slot) => sum + slot[outcome], 0);
    return { hits: sumOf("hits"), misses: sumOf("misses") };
  }
}
