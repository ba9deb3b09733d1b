/**
 * Rate limit on keys that are rewritten all the time, so that their rewrites merge. A key may be sent three times in a row, and
 * then once in each period (a token bucket). The map of an owner waits only if all keys of its last delta have used up their tokens.
 */
import { setNewest } from "@hearsay/core";
import { maxWaiting } from "../model/updates.ts";
import { maxListed } from "./offer-link.ts";

/** A few changes in a row, such as the steps of a job, leave without a pause. A larger bucket sends more outdated values. */
const bucketSize = 3;

export class Rewrites {
  readonly #periodMs: number;
  /** By item, and by item and key, least recently counted first: when its bucket is full again, monotonic ms. */
  readonly #fullAt = new Map<string, number>();

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** @param id see `idOf` */
  mustWait(id: string, now: number): boolean {
    return (this.#fullAt.get(id) ?? now) > now + (bucketSize - 1) * this.#periodMs;
  }

  /** Counts the writes of a shared key, or of an owner's delta. */
  count(id: string, writes: readonly { readonly key: string }[], now: number): void {
    for (const [oldest, at] of this.#fullAt) {
      if (at > now) break;
      this.#fullAt.delete(oldest);
    }
    const times = writes.slice(-maxListed).map(({ key }) => this.#takeToken(`${id}\0${key}`, now));
    if (times.length > 0) setNewest(this.#fullAt, id, Math.min(...times), maxWaiting);
  }

  #takeToken(id: string, now: number): number {
    const fullAt = Math.min(
      Math.max(now, this.#fullAt.get(id) ?? now) + this.#periodMs,
      now + bucketSize * this.#periodMs,
    );
    setNewest(this.#fullAt, id, fullAt, maxWaiting);
    return fullAt;
  }
}
