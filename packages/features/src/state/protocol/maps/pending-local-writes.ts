/**
 * Queue of writes to this node's own map that exceed the rate of flow control. Keys are written in the order in which
 * they were set. A key that is set again while it waits still costs a single write. Without flow control nothing is
 * queued.
 */

import type { RateLine } from "../codec/messages.ts";
import { checkedTtl, checkKey, checkValue, type StateConfig } from "../config/config.ts";
import type { NodeMaps } from "./node-maps.ts";
import { sameBytes } from "./owner-map.ts";
import type { WriteRate } from "./write-rate.ts";

interface Held {
  /** Null: delete the key. */
  readonly value: Uint8Array | null;
  /** Monotonic ms; Infinity: no expiry. */
  readonly expiresAt: number;
}

export class PendingLocalWrites {
  readonly #maps: NodeMaps;
  readonly #config: StateConfig;
  readonly #rate: WriteRate | undefined;
  readonly #held = new Map<string, Held>();

  /** @param rate undefined: no flow control */
  constructor(maps: NodeMaps, config: StateConfig, rate: WriteRate | undefined) {
    this.#maps = maps;
    this.#config = config;
    this.#rate = rate;
  }

  get heldCount(): number {
    return this.#held.size;
  }

  /** Monotonic ms of the next write. Infinity when nothing is queued. */
  get deadline(): number {
    return this.#rate === undefined || this.#held.size === 0 ? Number.POSITIVE_INFINITY : this.#rate.nextTokenAt;
  }

  /** The value that was last set, whether it has been written yet or not. */
  get(key: string): Uint8Array | null {
    const held = this.#held.get(key);
    return held === undefined ? this.#maps.own.get(key) : held.value;
  }

  /** Sets a key. Throws StateError before any change. `release` performs queued writes. */
  set(key: string, value: Uint8Array, ttlMs: number | undefined, now: number): void {
    if (this.#rate === undefined) {
      this.#maps.set(key, value, ttlMs, now);
      return;
    }
    checkKey(key);
    checkValue(value, this.#config);
    const ttl = checkedTtl(ttlMs);
    this.#checkLimits(key);
    const hasEnd = ttl > 0 || this.#maps.own.endOf(key) !== Number.POSITIVE_INFINITY;
    if (sameBytes(this.#maps.own.get(key), value) && !hasEnd) {
      // The value is unchanged, so this costs no write.
      this.#held.delete(key);
      this.#maps.set(key, value, ttlMs, now);
      return;
    }
    this.#rate.demand(now);
    this.#held.set(key, { value: value.slice(), expiresAt: ttl === 0 ? Number.POSITIVE_INFINITY : now + ttl });
  }

  /** Deletes a key. Returns whether it existed. `release` performs queued writes. */
  delete(key: string, now: number): boolean {
    if (this.#rate === undefined) return this.#maps.delete(key, now);
    if (this.get(key) === null) return false;
    // The key was never written, so no peer needs to learn of the deletion.
    if (this.#maps.own.get(key) === null) this.#held.delete(key);
    else {
      this.#rate.demand(now);
      this.#held.set(key, { value: null, expiresAt: Number.POSITIVE_INFINITY });
    }
    return true;
  }

  /** Performs the queued writes that the rate allows by now. @param all at any rate: this node is about to leave */
  release(now: number, all = false): void {
    while (this.#held.size > 0) {
      const key = this.#nextKey();
      const { value, expiresAt } = this.#held.get(key)!;
      const isOver = value === null || expiresAt <= now;
      if (isOver && this.#maps.own.get(key) === null) this.#held.delete(key);
      else if (all || this.#rate!.take(now)) {
        this.#held.delete(key);
        if (isOver) this.#maps.delete(key, now);
        else this.#maps.set(key, value, leftMs(expiresAt, now), now);
      } else return;
    }
  }

  /** Write rates for the first message of an exchange. */
  openRates(now: number): RateLine | undefined {
    return this.#rate?.open(this.#held.size, now);
  }

  /** Shares write rates with the initiator of an exchange. Returns the rates for the answer. */
  answerRates(theirs: RateLine, now: number): RateLine | undefined {
    return this.#rate?.answer(theirs, this.#held.size, now);
  }

  /** The oldest queued key. If the map is full, new keys wait for a deletion. */
  #nextKey(): string {
    const isFull = this.#maps.own.liveCount >= this.#config.maxKeysPerOwner;
    let first: string | undefined;
    for (const [key, { value }] of this.#held) {
      first ??= key;
      const before = this.#maps.own.get(key);
      if (!isFull || value === null || before !== null) return key;
    }
    return first!;
  }

  /** Checks the limit on keys, with queued writes counted as written. */
  #checkLimits(key: string): void {
    const { own } = this.#maps;
    if (this.get(key) !== null || own.liveCount + this.#held.size < this.#config.maxKeysPerOwner) return;
    let live = own.liveCount;
    for (const [other, { value }] of this.#held) {
      live += (value === null ? 0 : 1) - (own.get(other) === null ? 0 : 1);
    }
    this.#maps.checkRoom(live);
  }
}

function leftMs(expiresAt: number, now: number): number | undefined {
  return expiresAt === Number.POSITIVE_INFINITY ? undefined : Math.max(1, Math.ceil(expiresAt - now));
}
