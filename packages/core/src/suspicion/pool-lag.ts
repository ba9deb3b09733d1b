/**
 * The lag of a pool, as one node measures it: the longest recent wait for an ack, a refutation or the node's own event loop.
 *
 * One late member is sick; two late members are a lagging pool. So the wait for one member counts only up to `loneLagMs`, or up
 * to a second member's recent wait. The node's own stalls count fully.
 */

const halfLifeMs = 20_000;
const loneLagMs = 1000;
/** A peer may answer late on purpose, and a pool that is always late must detect a frozen process. */
export const maxLagMs = 20_000;

/** A wait that ended at the time `at`, with the members that have caused it. */
interface Wait {
  readonly ms: number;
  readonly at: number;
  readonly members: readonly string[];
}

const noWait: Wait = { ms: 0, at: 0, members: [] };

export class PoolLag {
  /** The wait that determines the lag. */
  #peak = noWait;
  /** The longest recent wait for a single member. */
  #slowest = noWait;

  ms(now: number): number {
    return fadedMs(this.#peak, now);
  }

  /** The members behind the lag: one or two peers, or this node. */
  get members(): readonly string[] {
    return this.#peak.members;
  }

  /** Records a wait for a peer that has just ended. */
  noteWait(name: string, ms: number, now: number): void {
    const slowest = this.#slowest;
    const slowestMs = fadedMs(slowest, now);
    const sharedMs = slowest.members.includes(name) ? 0 : Math.min(ms, slowestMs);
    if (sharedMs > loneLagMs) this.#raise(sharedMs, [...slowest.members, name], now);
    else this.#raise(Math.min(ms, loneLagMs), [name], now);
    if (ms > slowestMs) this.#slowest = { ms: Math.min(ms, maxLagMs), at: now, members: [name] };
  }

  noteOwnStall(self: string, ms: number, now: number): void {
    this.#raise(ms, [self], now);
  }

  #raise(ms: number, members: readonly string[], now: number): void {
    if (ms > this.ms(now)) this.#peak = { ms: Math.min(ms, maxLagMs), at: now, members };
  }
}

function fadedMs({ ms, at }: Wait, now: number): number {
  return ms * 2 ** ((at - now) / halfLifeMs);
}
