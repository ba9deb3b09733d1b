/** The durations of a node's request handlers, by the handler's name. */

import { Histogram } from "@hearsay/node/time/histogram";

/** Upper limits of the buckets: ms. */
export const durationLimits = [1, 5, 25, 100, 250, 500, 1000, 2500, 5000, 10_000];
/** Most names with a histogram of their own. Further names share one. */
const MAX_NAMES = 64;
const OTHERS = "others";
/** A call of at least this duration is remembered as slow: ms. */
const SLOW_MS = 1000;

export class HandlerTime {
  readonly durations = new Histogram(durationLimits);
  /** The latest slow call: its duration, and its end in monotonic ms. */
  slow: { readonly ms: number; readonly at: number } | undefined;

  observe(startedAt: number, now: number): void {
    const ms = now - startedAt;
    this.durations.observe(ms);
    if (ms >= SLOW_MS) this.slow = { ms, at: now };
  }
}

export class HandlerTimes {
  readonly byName = new Map<string, HandlerTime>();

  of(name: string): HandlerTime {
    const known = this.byName.get(name);
    if (known) return known;
    if (this.byName.size >= MAX_NAMES && name !== OTHERS) return this.of(OTHERS);
    const time = new HandlerTime();
    this.byName.set(name, time);
    return time;
  }
}
