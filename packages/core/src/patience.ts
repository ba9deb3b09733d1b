/**
 * The extension of one wait in a process with long turns (`Lateness.usualMs`). An answer then takes some turns instead of some
 * milliseconds, so the first stalls extend the wait. Later stalls do not, or a busy node would never detect a failure.
 */

/** Stalls that extend a wait: two turns for a direct ping and its ack, and four for an indirect one. */
const extensions = 6;
/** Time between two timers in which waiting packets are read: ms. */
export const readMs = 1;

export class Patience {
  /** Number of stalls during the wait. */
  stalls = 0;
  #hasReadLast = false;

  /** Returns by how much a stall of `lateMs` postpones the deadline. The packets that arrived before the deadline are always read. */
  onStall(lateMs: number, deadline: number, now: number): number {
    const untilReadMs = now + readMs - deadline;
    if (++this.stalls <= extensions) return Math.max(lateMs, untilReadMs);
    if (deadline > now || this.#hasReadLast) return 0;
    this.#hasReadLast = true;
    return untilReadMs;
  }
}
