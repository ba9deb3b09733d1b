/** Rate limiter for reports: each cause gets at most one report per interval. Counts the suppressed ones. Has no clock. */
import { setNewest } from "./bounded.ts";

const defaultMaxCauses = 1000;

interface Entry {
  reportedAt: number;
  suppressed: number;
}

export class RateLimiter {
  readonly #intervalMs: number;
  readonly #maxCauses: number;
  /** Least recently reported cause first. */
  readonly #causes = new Map<string, Entry>();

  /** @param maxCauses causes remembered; beyond that, the least recently reported one is evicted and may be reported at once */
  constructor(intervalMs: number, maxCauses = defaultMaxCauses) {
    this.#intervalMs = intervalMs;
    this.#maxCauses = maxCauses;
  }

  /**
   * Asks for one report. 0: suppress it. Otherwise report it; the number is 1 plus the reports suppressed since the last
   * one of this cause.
   * @param now monotonic ms
   */
  take(cause: string, now: number): number {
    const entry = this.#causes.get(cause);
    if (entry !== undefined && now - entry.reportedAt < this.#intervalMs) {
      entry.suppressed++;
      return 0;
    }
    setNewest(this.#causes, cause, { reportedAt: now, suppressed: 0 }, this.#maxCauses);
    return 1 + (entry?.suppressed ?? 0);
  }
}
