/**
 * Lamport clock (Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", 1978). Serf has three: for
 * intents, user events and queries.
 *
 * On the wire a time is a u64. Here it is a number, exact only up to `maxLTime`. A peer could do harm with an inexact time, or
 * with a very high one: then the later messages of other nodes would look stale, or this node's messages would be refused by
 * others. So the clock limits how far received times can move it:
 *
 * - by steps, at most `maxSteps` a minute: enough for seventeen thousand messages a second
 * - by one jump a minute, of at most `maxLTimeJump`: a new member needs one to reach the clock of its pool
 * - to the clock of a peer whose state this node requested: nodes that a jump has separated converge again, since every node
 *   regularly requests the state of another. A forged time causes at most one wave of refused messages.
 *
 * No jump goes beyond `maxClockJumpTarget`, half of the range, so that forged times cannot exhaust the range: at the maximum
 * rate of steps, the other half lasts eight thousand years.
 */

/** The highest time that is sent or accepted: 2^53 - 2, so that the next time is still exact. */
export const maxLTime = Number.MAX_SAFE_INTEGER - 1;

/** The longest jump: how far ahead of the clock an accepted time may be. */
export const maxLTimeJump = 2 ** 40;

/** How far received times may move the clock by steps in one window. */
export const maxSteps = 2 ** 20;

/** The highest time that a jump may reach. */
const maxClockJumpTarget = 2 ** 52;

/** Length of the window for which one jump, and `maxSteps` steps, are allowed: ms. */
export const windowMs = 60_000;

export class LamportClock {
  #time = 1;
  /** ms: start of the window to which `#ceiling` applies. */
  #windowAt = Number.NEGATIVE_INFINITY;
  /** The highest time that steps may reach in this window. */
  #ceiling = 0;
  #clockJumpAt = Number.NEGATIVE_INFINITY;

  /** The current time, with which the next message is stamped. At least 1. */
  get time(): number {
    return this.#time;
  }

  /** Adds one; stays at `maxLTime` once there. Returns the new time. */
  increment(): number {
    if (this.#time < maxLTime) {
      this.#time++;
      // This node's own increments do not count as steps.
      this.#ceiling++;
    }
    return this.#time;
  }

  /**
   * Whether `time` is plausible: a whole number, and no further ahead than the clock may move at `now` (ms).
   * @param clockJump false: allow steps only. For messages about unknown names, which any sender can invent.
   */
  accepts(time: number, now: number, clockJump = true): boolean {
    if (!Number.isSafeInteger(time) || time < 0 || time > maxLTime) return false;
    if (time < this.#time || time <= this.#ceilingAt(now)) return true;
    return (
      clockJump &&
      time <= maxClockJumpTarget &&
      time <= this.#time + maxLTimeJump &&
      now - this.#clockJumpAt >= windowMs
    );
  }

  /** Moves the clock past a received time. Returns false, and changes nothing, if `accepts` refuses the time. */
  witness(time: number, now: number, clockJump = true): boolean {
    if (!this.accepts(time, now, clockJump)) return false;
    if (time < this.#time) return true;
    const ceiling = this.#ceilingAt(now);
    if (time > ceiling) this.#clockJumpAt = now;
    if (now - this.#windowAt >= windowMs) this.#windowAt = now;
    this.#ceiling = time > ceiling ? time + maxSteps : ceiling;
    this.#time = Math.min(time + 1, maxLTime);
    return true;
  }

  /**
   * Moves up to the clock of a peer whose state this node requested: to `maxClockJumpTarget` at once, and by steps beyond it.
   */
  learn(time: number, now: number): void {
    if (!Number.isSafeInteger(time) || time > maxLTime) return;
    const reach = Math.min(time, maxClockJumpTarget);
    if (reach > this.#time) {
      this.#time = reach;
      this.#ceiling = Math.max(this.#ceilingAt(now), reach + maxSteps);
    }
    // Beyond the jump target, as far as steps allow now; later exchanges do the rest.
    const near = Math.min(time, this.#ceilingAt(now)) - 1;
    if (near >= this.#time) this.witness(near, now, false);
  }

  #ceilingAt(now: number): number {
    return now - this.#windowAt >= windowMs ? this.#time + maxSteps : this.#ceiling;
  }
}
