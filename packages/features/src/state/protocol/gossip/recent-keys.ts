/** The keys that were written within a sliding window of time, for the detection of rapid rewrites. */
import { setNewest } from "@hearsay/core";

export class RecentKeys {
  readonly #windowMs: number;
  readonly #maxKeys: number;
  /** When each key leaves the window, earliest first: monotonic ms. */
  readonly #endsAt = new Map<string, number>();

  constructor(windowMs: number, maxKeys: number) {
    this.#windowMs = windowMs;
    this.#maxKeys = maxKeys;
  }

  /** Notes a write of these keys. Returns how many of them were not in the window. */
  add(keys: readonly string[], now: number): number {
    for (const [key, endsAt] of this.#endsAt) {
      if (endsAt > now) break;
      this.#endsAt.delete(key);
    }
    let added = 0;
    for (const key of keys) {
      if (!this.#endsAt.has(key)) added++;
      setNewest(this.#endsAt, key, now + this.#windowMs, this.#maxKeys);
    }
    return added;
  }
}
