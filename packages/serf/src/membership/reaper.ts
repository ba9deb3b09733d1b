/**
 * The timers that erase members: periodically those that have been failed or left for too long (Serf's `handleReap`), and
 * single ones whose prune is due.
 */
import type { Membership } from "./membership.ts";

/** How late the periodic check may run, to save wake-ups: ms. */
const slackMs = 1000;

export class Reaper {
  readonly #membership: Membership;
  readonly #intervalMs: number;
  #reapAt = Number.POSITIVE_INFINITY;
  /** When a check last found no other member alive: ms. */
  #aloneAt = Number.NEGATIVE_INFINITY;

  constructor(membership: Membership, intervalMs: number) {
    this.#membership = membership;
    this.#intervalMs = intervalMs;
  }

  get deadline(): number {
    return Math.min(this.#reapAt, this.#membership.nextPrune);
  }

  get latestDeadline(): number {
    return Math.min(this.#reapAt + slackMs, this.#membership.nextPrune);
  }

  start(now: number): void {
    this.#reapAt = now + this.#intervalMs;
  }

  /** @param isAlone whether no other member is alive */
  handleTimeout(isAlone: boolean, now: number): void {
    if (now >= this.#reapAt) {
      this.#reapAt = now + this.#intervalMs;
      if (isAlone) this.#aloneAt = now;
      this.#membership.reap(now, this.#aloneAt);
    }
    if (now >= this.#membership.nextPrune) this.#membership.runPrunes(now);
  }
}
