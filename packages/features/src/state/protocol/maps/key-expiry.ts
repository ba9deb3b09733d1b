/**
 * The expiry times of the keys of one `OwnerMap`. Times are monotonic ms.
 *
 *     state of a key   readable   next
 *     lasting          yes        expiring (`set`)
 *     expiring         yes        expired (`expire`); lasting (`set` with Infinity, `cancel`)
 *     expired          no         lasting or expiring, when the key is written again (`set`); lasting (`forgetExpired`)
 *
 * Only a copy has expired keys. It still sends them to peers, which expire them as well.
 */
import { TimerHeap } from "@hearsay/core";

export class KeyExpiry {
  #expiring: TimerHeap | undefined;
  #expired: Map<string, number> | undefined;

  /** The time of the next expiry. Infinity: none. */
  get nextAt(): number {
    return this.#expiring?.next ?? Number.POSITIVE_INFINITY;
  }

  /** When the key expires or has expired. Infinity: never. */
  endOf(key: string): number {
    return this.#expiring?.get(key) ?? this.#expired?.get(key) ?? Number.POSITIVE_INFINITY;
  }

  isExpired(key: string): boolean {
    return this.#expired?.has(key) === true;
  }

  /** The expiring keys whose time is up, the earliest first. The caller must change the state of each key before it reads the next. */
  *due(now: number): Iterable<string> {
    while (this.nextAt <= now) yield this.#expiring!.firstKey as string;
  }

  set(key: string, at: number): void {
    this.#expired?.delete(key);
    if (at !== Number.POSITIVE_INFINITY) {
      this.#expiring ??= new TimerHeap();
      this.#expiring.set(key, at);
    } else {
      this.cancel(key);
      if (this.#expiring?.length === 0) this.#expiring = undefined;
    }
  }

  expire(key: string): void {
    this.#expired ??= new Map();
    this.#expired.set(key, this.endOf(key));
    this.cancel(key);
  }

  /** Removes the time of an expiring key. */
  cancel(key: string): void {
    this.#expiring?.clear(key);
  }

  forgetExpired(): void {
    this.#expired = undefined;
  }
}
