/** An estimate of the offset between this node's clock and the clock of a peer's process, from the message with the shortest delay. */

/** Largest relative difference between the rates of two clocks. */
const maxDrift = 1e-3;

export class ClockOffset {
  /** This node's clock minus the peer's clock: ms. Infinite before the first sample. */
  #ms = Number.POSITIVE_INFINITY;
  #sampledAt = 0;

  /**
   * Takes a sample, and converts it into this node's clock. The result is too late by the shortest recent delay.
   * @param at when the peer has sent the message that arrives now, or earlier
   */
  localTime(at: number, now: number): number {
    this.#ms = Math.min(this.#ms + (now - this.#sampledAt) * maxDrift, now - at);
    this.#sampledAt = now;
    return at + this.#ms;
  }
}
