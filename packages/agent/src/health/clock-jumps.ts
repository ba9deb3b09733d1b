/**
 * Detects that the system's clock was set, or that the machine was suspended, by comparing the clock with the monotonic one.
 * It has no timer: it compares whenever the health is requested.
 */
import type { HealthReason } from "@hearsay/node/api/api";

/** Smaller changes are not reported: ms. */
const MIN_JUMP_MS = 1000;
/** Time servers correct a clock gradually, by at most this share of the elapsed time. */
const MAX_SLEW = 0.001;
/** A jump is reported for this time: ms. */
const REPORTED_MS = 180_000;

export class ClockJumps {
  readonly #now: () => number;
  readonly #wallNow: () => number;
  #last: { readonly now: number; readonly wall: number };
  #jump: { readonly at: number; readonly ms: number } | undefined;

  /**
   * @param now monotonic ms
   * @param wallNow ms since 1970
   */
  constructor(now: () => number = () => performance.now(), wallNow: () => number = Date.now) {
    this.#now = now;
    this.#wallNow = wallNow;
    this.#last = { now: now(), wall: wallNow() };
  }

  reasons(): HealthReason[] {
    const now = this.#now();
    const wall = this.#wallNow();
    const elapsed = now - this.#last.now;
    const jump = wall - this.#last.wall - elapsed;
    this.#last = { now, wall };
    if (Math.abs(jump) > MIN_JUMP_MS + MAX_SLEW * elapsed) this.#jump = { at: now, ms: jump };
    if (this.#jump === undefined || now - this.#jump.at > REPORTED_MS) return [];
    const seconds = Math.round(Math.abs(this.#jump.ms) / 1000);
    const direction = this.#jump.ms > 0 ? "forward" : "back";
    const message = `the system clock jumped ${direction} by ${seconds} s: the machine was suspended, or its clock was changed; check time synchronization (NTP)`;
    return [{ code: "clock-jump", severity: "warning", message }];
  }
}
