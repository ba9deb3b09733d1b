/** The public types of the cache. */

import type { Received, Sendable } from "@hearsay/node/api/json-types";

/** Options of `createCache`. */
export interface CacheOptions {
  /** Members that use the same name share one cache. 1 to 128 characters. */
  readonly name: string;
  /** Most bytes of the entries that this member owns. Higher values evict less, at the cost of heap memory. With 0 it owns no keys. */
  readonly maxBytes: number;
  /**
   * Prevents stale reads in most partitions; a short `ttl` bounds the rest. An owner that reaches no majority of the owners misses; with
   * less than half, its writes reject. The cost: the silent loss of half of the owners ends all hits. Set it on every owner. Default false.
   */
  readonly majority?: boolean;
}

/** Options of `Cache.set`. */
export interface CacheSetOptions {
  /** Time until the entry expires: ms, at least 1. Default: the entry does not expire. */
  readonly ttl?: number;
  /** Same as `ttl`, which takes precedence. */
  readonly ttlMs?: number;
}

/** Options of `Cache.fetch`. */
export interface CacheFetchOptions extends CacheSetOptions {
  /** Ends the call with `ABORTED`, and fires the signal of its `load`. */
  readonly signal?: AbortSignal;
}

/** Computes a missing value. `signal` fires when the caller aborts or the node stops. */
export type CacheLoad<V> = (key: string, context: { readonly signal: AbortSignal }) => V | PromiseLike<V>;

/**
 * A distributed LRU cache. An entry may vanish at any time, but a read that begins after a write has resolved gets no older value.
 * All calls can reject with `BAD_OPTION`, `LEFT` and `CLOSED`.
 */
export interface Cache<V = unknown> {
  /** A copy of the value. Undefined for a miss, also if the key's owner is silent. */
  get(key: string): Promise<Received<V> | undefined>;
  /**
   * Stores a copy of the value at the key's owner. `undefined` deletes the key. So does a call that had to wait, if the key may have
   * changed meanwhile.
   * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE. TIMED_OUT: the write may have happened, and continues as a `delete`
   */
  set(key: string, value: V | Sendable<V>, options?: CacheSetOptions): Promise<void>;
  /**
   * Resolves to whether the owner had a value.
   * @throws NodeError TIMED_OUT: the owner is silent, or this node reaches fewer than half of the owners. The value may still be there
   */
  delete(key: string): Promise<boolean>;
  /**
   * Drops the entries of all members.
   * @throws NodeError TIMED_OUT: some entries may still be there, and the node keeps trying
   */
  clear(): Promise<void>;
  /**
   * The cached value, or else a copy of the result of `load`, which is stored. For concurrent misses in the pool, one caller loads.
   * @throws NodeError ABORTED, BAD_VALUE, VALUE_TOO_LARGE (over 64 MiB), and the error of `load`
   */
  fetch<T extends V | Sendable<V> | undefined = V>(
    key: string,
    load: CacheLoad<T>,
    options?: CacheFetchOptions,
  ): Promise<Received<T>>;
}
