/** A storage adapter for Keyv. It is typed by its shape, so that the package does not need Keyv. */

import { NodeError, show } from "@hearsay/node/api/errors";
import { warnOnce } from "@hearsay/node/log/process-warning";
import type { Cache } from "./cache-api.ts";
import type { NodeCache } from "./node-cache.ts";

const argumentCodes = ["BAD_OPTION", "BAD_VALUE", "VALUE_TOO_LARGE"];

/** The option `store` of one instance of Keyv 5 or 6. */
export interface KeyvStore {
  /** Set by Keyv. */
  namespace?: string | undefined;
  /** Empty. Keyv 5 requires it. */
  readonly opts: object;
  /** Called by Keyv. The store emits nothing, and reports errors by rejecting. */
  on(): KeyvStore;
  /** As `Cache.get`. */
  get<V>(key: string): Promise<V | undefined>;
  /** As `Cache.set`. A `ttl` of 0 is no expiry. Rejects after 0.4 s if the owner has not answered the latest read of the key either. */
  set(key: string, value: unknown, ttl?: number | string): Promise<void>;
  /** Sets all entries concurrently. Once Keyv has taken the store, resolves to `true` for each entry. */
  setMany(entries: readonly { key: string; value: unknown; ttl?: number | string }[]): Promise<void>;
  /** Whether `get` finds a value. */
  has(key: string): Promise<boolean>;
  /** `has` for each key. */
  hasMany(keys: readonly string[]): Promise<boolean[]>;
  /** `get` for each key. */
  getMany<V>(keys: readonly string[]): Promise<(V | undefined)[]>;
  /** As `Cache.delete`. */
  delete(key: string): Promise<boolean>;
  /** Whether all keys had a value. Keyv 6 repeats this result for each key. */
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
  if (typeof own?.clearPrefix !== "function")
    throw new NodeError("BAD_OPTION", "cache must be the result of createCache()", { option: "cache" });
  const prefixed = (key: string) => (store.namespace ? `${store.namespace}::${key}` : key);
  const warned = new Set<string>();
  /** Keyv hides a rejection, so a wrong argument would leave the cache empty without a message. */
  const warnAndThrow = (error: NodeError): never => {
    const kind = error.option ?? error.code;
    if (argumentCodes.includes(error.code) && !warned.has(kind)) {
      warned.add(kind);
      warnOnce("HEARSAY_NOT_CACHED", `the cache ${show(own.name)} rejected a call from Keyv: ${error.message}`);
    }
    throw error;
  };
  /** Keyv 5 passes on the result of `setMany`, and specifies a list for it. */
  let isInKeyv = false;
  // Keyv 6 leaves namespaces to a store only if the store has all of these methods.
  const store: KeyvStore = {
    namespace: undefined,
    opts: {},
    on(event?: string) {
      isInKeyv ||= event === "error";
      return store;
    },
    get: <V>(key: string) => cache.get(prefixed(key)).catch(warnAndThrow) as Promise<V | undefined>,
    async set(key, value, given) {
      const ttl = typeof given === "string" && !Number.isNaN(Number(given)) ? Number(given) : given;
      if (ttl && Number(ttl) < 1) await store.delete(key);
      else await own.setAfterRead(prefixed(key), value, ttl || undefined).catch(warnAndThrow);
    },
    async setMany(entries) {
      await Promise.all(entries.map(({ key, value, ttl }) => store.set(key, value, ttl)));
      return isInKeyv ? (entries.map(() => true) as never) : undefined;
    },
    has: async (key) => (await store.get(key)) !== undefined,
    hasMany: (keys) => Promise.all(keys.map(store.has)),
    getMany: <V>(keys: readonly string[]) => Promise.all(keys.map(store.get<V>)),
    delete: (key) => cache.delete(prefixed(key)).catch(warnAndThrow),
    deleteMany: async (keys) => (await Promise.all(keys.map(store.delete))).every(Boolean),
    clear: () => own.clearPrefix(prefixed("")),
  };
  return store;
}
