/** A storage adapter for Keyv. It is typed by its shape, so that the package does not need Keyv. */

import { optionError } from "@hearsay/node/api/errors";
import type { Cache } from "./cache-api.ts";
import type { NodeCache } from "./node-cache.ts";

/** The option `store` of one instance of Keyv 5 or 6. */
export interface KeyvStore {
  /** Set by Keyv. */
  namespace?: string | undefined;
  /** Empty. Keyv 5 requires it. */
  readonly opts: object;
  /** Does nothing: the store reports errors by rejecting. */
  on(): KeyvStore;
  /** As `Cache.get`. */
  get<V>(key: string): Promise<V | undefined>;
  /** As `Cache.set`. A `ttl` of 0 is no expiry. */
  set(key: string, value: unknown, ttl?: number): Promise<void>;
  /** Sets all entries concurrently. */
  setMany(entries: readonly { key: string; value: unknown; ttl?: number }[]): Promise<void>;
  /** Whether `get` finds a value. */
  has(key: string): Promise<boolean>;
  /** `has` for each key. */
  hasMany(keys: readonly string[]): Promise<boolean[]>;
  /** `get` for each key. */
  getMany<V>(keys: readonly string[]): Promise<(V | undefined)[]>;
  /** As `Cache.delete`. */
  delete(key: string): Promise<boolean>;
  /** Whether all keys had a value. */
  deleteMany(keys: readonly string[]): Promise<boolean>;
  /** Drops the keys of the namespace. Without a namespace, drops all keys. */
  clear(): Promise<void>;
}

/**
 * A store for Keyv, and thus for cache-manager and NestJS. Each instance of Keyv needs its own store; stores can share a cache.
 * @throws NodeError BAD_OPTION
 * @example
 * const store = keyvStore(createCache(node, { name: "pages", maxBytes: 64 * 1024 * 1024 })); // for new Keyv({ store })
 */
export function keyvStore(cache: Cache): KeyvStore {
  const own = cache as NodeCache;
  if (typeof own?.clearPrefix !== "function") throw optionError("cache", cache, "is no result of createCache");
  const prefixed = (key: string) => (store.namespace ? `${store.namespace}::${key}` : key);
  // Keyv 6 leaves namespaces to a store only if the store has all of these methods.
  const store: KeyvStore = {
    namespace: undefined,
    opts: {},
    on: () => store,
    get: <V>(key: string) => cache.get(prefixed(key)) as Promise<V | undefined>,
    async set(key, value, ttl) {
      if (ttl && ttl < 1) await store.delete(key);
      else await cache.set(prefixed(key), value, ttl ? { ttl } : undefined);
    },
    setMany: async (entries) =>
      void (await Promise.all(entries.map(({ key, value, ttl }) => store.set(key, value, ttl)))),
    has: async (key) => (await store.get(key)) !== undefined,
    hasMany: (keys) => Promise.all(keys.map(store.has)),
    getMany: <V>(keys: readonly string[]) => Promise.all(keys.map(store.get<V>)),
    delete: (key) => cache.delete(prefixed(key)),
    deleteMany: async (keys) => (await Promise.all(keys.map(store.delete))).every(Boolean),
    clear: () => own.clearPrefix(prefixed("")),
  };
  return store;
}
