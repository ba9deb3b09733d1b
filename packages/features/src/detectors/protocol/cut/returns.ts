/**
 * The returns of failed members. A member that loses most packets still learns that it was removed, and refutes. If that were
 * enough, it would be removed and return every few seconds. So its claim to be alive is kept until some observers reach it. A
 * member that is removed again and again has to be reached for longer each time.
 */
import { type Alive, addressText, type Endpoint, setNewest } from "@hearsay/core";
import { thresholdsOf } from "./thresholds.ts";

/** How long a removal is remembered: ms. After that time a member returns like any other. */
const rememberedMs = 600_000;
/** Answers in a row that an observer needs after the first, the second and any further removal. */
const answersAfter = [5, 15, 60] as const;
/** Observers have to reach the member within this time of each other: probe timeouts. Longer than the time between two checks. */
const reachedTimeouts = 40;
/** Shortest time between two requests to check a member: probe timeouts. */
const askTimeouts = 10;
const maxRemoved = 4096;

interface Removed {
  readonly endpoint: Endpoint;
  readonly at: number;
  /** Number of removals. */
  readonly times: number;
  hasReturned: boolean;
  /** The latest claim of the member to be alive. */
  claim: Alive | undefined;
  askedAt: number;
  /** When each observer has reached the member: ms. */
  readonly reachedBy: Map<string, number>;
}

export class Returns {
  /** Key: name of the member. */
  readonly #removed = new Map<string, Removed>();
  readonly #timeoutMs: number;

  /** @param timeoutMs probe timeout */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  /** Whether the member was removed and has not returned. */
  has(name: string): boolean {
    return this.#removed.get(name)?.hasReturned === false;
  }

  /** Whether the member has to be reached before it may return. */
  isAwaited(name: string, now: number): boolean {
    return this.has(name) && now - this.#removed.get(name)!.at < rememberedMs;
  }

  add(name: string, endpoint: Endpoint, now: number): void {
    const before = this.#removed.get(name);
    const times = before && now - before.at < rememberedMs ? before.times + 1 : 1;
    const removed = {
      endpoint,
      at: now,
      times,
      hasReturned: false,
      claim: undefined,
      askedAt: Number.NEGATIVE_INFINITY,
      reachedBy: new Map(),
    };
    setNewest(this.#removed, name, removed, maxRemoved);
  }

  /** The member was not removed: its observers have reached it in time, or it has restarted. Returns the claim that was kept. */
  keep(name: string): Alive | undefined {
    const removed = this.#removed.get(name);
    if (!removed || removed.hasReturned) return undefined;
    removed.hasReturned = true;
    return removed.claim;
  }

  /** The member does not use this detector any more, or is forgotten. */
  delete(name: string): void {
    this.#removed.delete(name);
  }

  clear(): void {
    this.#removed.clear();
  }

  /** Answers in a row that an observer of the member needs before the member may return. Undefined if it was not removed. */
  answersNeeded(name: string): number | undefined {
    if (!this.has(name)) return undefined;
    const { times } = this.#removed.get(name)!;
    return answersAfter[Math.min(times, answersAfter.length) - 1]!;
  }

  /**
   * Whether the claim of a member to be alive has to wait. It is then kept here.
   * @returns `ask`: its observers have to check the member now
   */
  hold(claim: Alive, now: number): "no" | "held" | "ask" {
    const removed = this.#removed.get(claim.node);
    if (removed === undefined || removed.hasReturned) return "no";
    const { address, port } = removed.endpoint;
    // At another address the faults of the old one say nothing.
    if (!this.isAwaited(claim.node, now) || claim.port !== port || addressText(claim.addr!) !== address) {
      this.#removed.delete(claim.node);
      return "no";
    }
    if (removed.claim === undefined || claim.incarnation >= removed.claim.incarnation) removed.claim = copyOf(claim);
    if (now - removed.askedAt < askTimeouts * this.#timeoutMs) return "held";
    removed.askedAt = now;
    return "ask";
  }

  /**
   * Observers reach the member again. As soon as there are enough of them, it may return.
   * @returns undefined if it may not; otherwise the observers, and the claim that was kept
   */
  onReached(
    name: string,
    by: readonly string[],
    observers: number,
    now: number,
  ): { readonly observers: readonly string[]; readonly claim: Alive | undefined } | undefined {
    if (!this.has(name)) return undefined;
    const removed = this.#removed.get(name)!;
    for (const observer of by) removed.reachedBy.set(observer, now);
    for (const [observer, at] of removed.reachedBy)
      if (now - at > reachedTimeouts * this.#timeoutMs) removed.reachedBy.delete(observer);
    if (removed.reachedBy.size < Math.min(thresholdsOf(observers).low, observers)) return undefined;
    removed.hasReturned = true;
    return { observers: [...removed.reachedBy.keys()], claim: removed.claim };
  }
}

/** Claims are only borrowed from the packet. */
function copyOf(claim: Alive): Alive {
  const { addr, meta, vsn } = claim;
  return { ...claim, addr: addr?.slice() ?? null, meta: meta?.slice() ?? null, vsn: vsn?.slice() ?? null };
}
