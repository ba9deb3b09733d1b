/**
 * Hybrid logical clock (Kulkarni, Demirbas et al., "Logical Physical Clocks", 2014). It follows the wall clock, but
 * never goes back and never falls behind a stamp that it has seen. So a write made with knowledge of another one always
 * has the later stamp, even if the nodes' clocks differ. A stamp has 48 bits of milliseconds and a 16-bit counter, in
 * separate fields because a JavaScript number cannot hold 64 bits exactly.
 */

export interface Stamp {
  /** Wall-clock ms since 1970, 0 … 2^48 − 1. */
  readonly ms: number;
  /** Counter within the same ms: 0 … 65535. */
  readonly count: number;
}

export const maxStampMs = 2 ** 48 - 1;
export const maxStampCount = 0xffff;
export const noStamp: Stamp = { ms: 0, count: 0 };

export function compareStamps(a: Stamp, b: Stamp): number {
  return a.ms - b.ms || a.count - b.count;
}

export class HybridClock {
  /** The latest stamp issued or seen. */
  latest = noStamp;

  /**
   * Issues the stamp of a write at `wallMs`, later than all stamps issued or seen before. If the counter is full, it
   * advances to the next ms.
   */
  next(wallMs: number): Stamp {
    const wall = Math.min(Math.max(0, Math.floor(wallMs)), maxStampMs);
    const { ms, count } = this.latest;
    if (wall > ms) this.latest = { ms: wall, count: 0 };
    else this.latest = count < maxStampCount ? { ms, count: count + 1 } : { ms: ms + 1, count: 0 };
    return this.latest;
  }

  /** Takes a remote stamp into account. The caller has checked that it is not too far ahead. */
  witness(stamp: Stamp): void {
    if (compareStamps(stamp, this.latest) > 0) this.latest = { ms: stamp.ms, count: stamp.count };
  }
}
