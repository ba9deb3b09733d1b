/** Estimates how long a call of each handler blocks the event loop. An estimate errs low, because a high one refuses requests that fit. */

/** An estimate needs this many calls, and this much time without the longest call: ms. */
const MIN_CALLS = 4;
const MIN_SUM_MS = 50;
/** After this many calls and this much time, the earlier calls lose half of their weight. */
const HALF_LIFE_CALLS = 32;
const HALF_LIFE_MS = 1000;
const MAX_NAMES = 1024;

export class HandlerCosts {
  readonly #byName = new Map<string, { calls: number; sumMs: number; longestMs: number }>();

  /** The mean without the longest call, which may have been cold or paused: ms. 0 while there are too few calls. */
  of(name: string): number {
    const cost = this.#byName.get(name);
    return cost && cost.calls >= MIN_CALLS && cost.sumMs >= MIN_SUM_MS ? cost.sumMs / cost.calls : 0;
  }

  observe(name: string, ms: number): void {
    const cost = this.#byName.get(name);
    if (!cost) {
      if (this.#byName.size < MAX_NAMES) this.#byName.set(name, { calls: 1, sumMs: 0, longestMs: ms });
      return;
    }
    cost.calls++;
    cost.sumMs += Math.min(ms, cost.longestMs);
    cost.longestMs = Math.max(ms, cost.longestMs);
    if (cost.calls < HALF_LIFE_CALLS || cost.sumMs < HALF_LIFE_MS) return;
    cost.calls /= 2;
    cost.sumMs /= 2;
    cost.longestMs /= 2;
  }

  clear(): void {
    if (this.#byName.size > 0) this.#byName.clear();
  }
}
