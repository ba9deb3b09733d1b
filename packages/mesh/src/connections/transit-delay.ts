/**
 * Detects the frames of one peer that an outage has held back. UDP would have lost them, but TCP delivers them in a burst when the
 * network returns. Each frame has its sender's clock, so the offset between the two clocks grows by the frame's delay.
 */

/** A shorter delay is ordinary jitter: ms. */
const minDelayMs = 1000;
/** A delay that lasts longer than a burst is the new baseline: the link is full, or the peer's clock has stood still. In ms. */
const burstMs = 1000;

export class TransitDelay {
  /** The offset of the latest punctual frame, and when the first late frame after it arrived. */
  #offsetMs: number | undefined;
  #lateSince = Number.POSITIVE_INFINITY;
  #lastSentAt = 0;

  /**
   * Returns by how many ms a frame is late; 0 for a punctual frame.
   * @param sentAt the sender's monotonic ms, modulo 2³²
   */
  measure(sentAt: number, now: number): number {
    // A restarted peer has a new clock, and its frames can arrive before the news of the restart.
    if (sentAt < this.#lastSentAt) this.#offsetMs = undefined;
    this.#lastSentAt = sentAt;
    const offsetMs = now - sentAt;
    const delayMs = (offsetMs - (this.#offsetMs ?? offsetMs)) | 0;
    this.#lateSince = Math.min(this.#lateSince, now);
    if (delayMs >= minDelayMs && now - this.#lateSince < burstMs) return delayMs;
    this.#offsetMs = offsetMs;
    this.#lateSince = Number.POSITIVE_INFINITY;
    return 0;
  }
}
