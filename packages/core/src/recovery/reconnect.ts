/**
 * Reconnect: tries to reach members that failed without a leave, long after the pool has forgotten them. So the two sides of a
 * network partition find each other again (Serf's serf.go reconnect; here also in pools without Serf).
 *
 * At each tick, a node acts with probability lost / alive. So the number of attempts of the whole pool is about the number of
 * lost members, regardless of its size.
 */

import type { Shared } from "../context/shared.ts";
import { TimerKind } from "../context/timers.ts";
import type { Endpoint } from "../model/endpoint.ts";
import type { Exchanges } from "../push-pull/exchanges.ts";
import type { MergeResult } from "../push-pull/merge.ts";
import { evictOldest } from "../util/bounded.ts";

/** Lost members remembered; beyond that, the oldest entry is evicted. */
const maxLost = 4096;

interface Lost {
  readonly endpoint: Endpoint;
  /** When the member was lost: ms. */
  readonly since: number;
}

export class Reconnector {
  readonly #s: Shared;
  readonly #exchanges: Exchanges;
  readonly #onExchanged: (peer: Endpoint, result: MergeResult) => void;
  readonly #lost = new Map<string, Lost>();
  /** When this node last had no other living member: ms. */
  #aloneAt = Number.NEGATIVE_INFINITY;
  /** Time until the next attempt after `hurry`: ms. It doubles with each attempt, and counts while it is below the interval. */
  #hurriedMs = Number.POSITIVE_INFINITY;

  constructor(shared: Shared, exchanges: Exchanges, onExchanged: (peer: Endpoint, result: MergeResult) => void) {
    this.#s = shared;
    this.#exchanges = exchanges;
    this.#onExchanged = onExchanged;
  }

  get lostCount(): number {
    return this.#lost.size;
  }

  onLost(name: string, endpoint: Endpoint): void {
    this.#lost.set(name, { endpoint, since: this.#s.now });
    evictOldest(this.#lost, maxLost);
    this.#arm();
  }

  /** The lost members may be alive, and the fault short. */
  hurry(): void {
    this.#hurriedMs = this.#s.config.probeTimeoutMs * 2;
    this.#s.timers.clear(TimerKind.reconnect);
    this.#arm();
  }

  forget(name: string): void {
    this.#lost.delete(name);
  }

  onTick(): void {
    const s = this.#s;
    // An isolated node forgets no lost member: it could not find its pool again.
    if (s.members.aliveCount <= 1) this.#aloneAt = s.now;
    for (const [name, lost] of this.#lost) {
      if (s.now - Math.max(lost.since, this.#aloneAt) > s.config.reconnectTimeoutMs) this.#lost.delete(name);
    }
    if (this.#lost.size === 0 || s.leaving) return;
    this.#arm();
    if (s.rng.relays.float() >= this.#lost.size / Math.max(1, s.members.aliveCount)) return;
    const chosen = [...this.#lost.values()][s.rng.relays.below(this.#lost.size)]!;
    this.#exchanges.pushPull(chosen.endpoint, true, (_error, result) => {
      if (result && result.refused === undefined) this.#onExchanged(chosen.endpoint, result);
    });
  }

  #arm(): void {
    const s = this.#s;
    const interval = Math.min(s.config.reconnectIntervalMs, this.#hurriedMs);
    if (interval <= 0 || s.timers.get(TimerKind.reconnect) !== undefined) return;
    s.timers.set(TimerKind.reconnect, 0, s.now + s.rng.jitter.jitter(interval, 0.5));
    this.#hurriedMs *= 2;
  }
}
