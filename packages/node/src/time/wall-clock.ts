/** Converts the protocol machine's monotonic milliseconds to dates. */

import { systemTime, type TimeSource } from "./scheduler.ts";

/** Smaller differences are inaccuracies in reading the system's clock, not changes of it: ms. */
const STEP_MS = 20;

export class WallClock {
  readonly time: TimeSource;
  #offset = Number.NaN;

  constructor(time: TimeSource = systemTime) {
    this.time = time;
  }

  /** The date of a monotonic time. The same time gives the same date until the system's clock is changed. */
  date(monotonicMs: number): Date {
    const offset = this.time.wallNow() - this.time.now();
    if (!(Math.abs(offset - this.#offset) < STEP_MS)) this.#offset = offset;
    return new Date(Math.round(this.#offset + monotonicMs));
  }
}
