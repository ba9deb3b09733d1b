/**
 * Notices that a member, a zone or this node returns after more than the retention. The messages of that time have expired, and no member
 * may be left that can count them. All times are monotonic ms.
 */
import { evictOldest, type Lateness } from "@hearsay/core";

/** A failure is declared up to this long after the last message has arrived: ms. */
const verdictMs = 30_000;
/** Most failed members that are remembered. They outlast the member list, because a partition can. */
const maxFailed = 4096;
/** Shortest time between two readings of the machine's suspensions, which cost a system call: ms. */
const readEveryMs = 1000;

export interface Absence {
  /** When it began. Undefined: it was a pause of this process that has outlasted the retention. */
  readonly since: number | undefined;
  /** The member that returns, or `anySenderOf` a zone. */
  readonly name: string;
  /** Whether this node was absent itself, and may lack the messages of every sender. */
  readonly isOwn: boolean;
  /** The member's process before the absence. 0: it is not known. */
  readonly generation: number;
}

export class LongAbsences {
  readonly #failed = new Map<string, Absence>();
  readonly #maxAgeMs: number;
  /** Set since the last other member has failed. */
  #aloneSince: number | undefined;
  /** The pauses that have ended before this time were checked. */
  #checkedUntil = Number.NEGATIVE_INFINITY;
  readonly #suspendedMs: () => number;
  /** The latest reading of `#suspendedMs`, and when the next one is due. */
  #reading: number;
  #readAt = Number.NEGATIVE_INFINITY;

  /** @param suspendedMs see `Scope.suspendedMs` */
  constructor(maxAgeMs: number, suspendedMs = () => 0) {
    this.#maxAgeMs = maxAgeMs;
    this.#suspendedMs = suspendedMs;
    this.#reading = suspendedMs();
  }

  /** The earliest time at which a member or zone may have fallen silent that was declared failed at this time. */
  silentSince(failedAt: number): number {
    return failedAt - Math.min(verdictMs, this.#maxAgeMs / 2);
  }

  /** @param isLast whether no other member lives */
  onFailed(name: string, generation: number, isLast: boolean, now: number): void {
    const since = this.silentSince(now);
    this.#failed.set(name, { since, name, isOwn: false, generation });
    evictOldest(this.#failed, maxFailed);
    if (isLast) this.#aloneSince = since;
  }

  /** A member is new, or alive again. Returns the absence that ends. A lone node's former peers may all have new names. */
  onAlive(name: string): Absence | undefined {
    const since = this.#aloneSince;
    const failed = this.#failed.get(name);
    this.#aloneSince = undefined;
    this.#failed.delete(name);
    return failed ?? (since === undefined ? undefined : { since, name, isOwn: true, generation: 0 });
  }

  /** Returns true once after a pause of this process, or a suspension of its machine, that was longer than the retention. */
  takePause(lateness: Lateness, now: number): boolean {
    const isLong = Math.max(lateness.longestSince(this.#checkedUntil), this.#takeSuspension(now)) > this.#maxAgeMs;
    this.#checkedUntil = Math.max(this.#checkedUntil, isLong ? now + 1 : now);
    return isLong;
  }

  #takeSuspension(now: number): number {
    if (now < this.#readAt) return 0;
    const before = this.#reading;
    this.#reading = this.#suspendedMs();
    this.#readAt = now + readEveryMs;
    return this.#reading - before;
  }
}
