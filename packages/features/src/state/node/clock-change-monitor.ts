/** Detects changes of the system's clock. The protocol machine takes the timestamps of shared keys from it. */

/** Smaller differences are not reported: ms. */
const DRIFT_MS = 50;
/** Shortest time between two checks: ms. */
const LOOK_EVERY_MS = 1000;

export class ClockChangeMonitor {
  /** The last reported value: wall-clock ms at monotonic time 0. */
  #reportedMs: number;
  #lookAt = Number.NEGATIVE_INFINITY;
  readonly #wall: () => number;

  /** @param reportedMs the value with which the protocol machine began */
  constructor(reportedMs: number, wall: () => number = Date.now) {
    this.#reportedMs = reportedMs;
    this.#wall = wall;
  }

  /**
   * The wall-clock ms to report to the protocol machine; undefined if nothing has changed.
   * @param now monotonic ms
   */
  look(now: number): number | undefined {
    if (now < this.#lookAt) return undefined;
    this.#lookAt = now + LOOK_EVERY_MS;
    const wallMs = this.#wall();
    if (Math.abs(wallMs - now - this.#reportedMs) <= DRIFT_MS) return undefined;
    this.#reportedMs = wallMs - now;
    return wallMs;
  }
}
