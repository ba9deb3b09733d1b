/** A storage adapter for Keyv. It is typed by its shape, so that the package does not need Keyv. */

import { NodeError, show } from "@hearsay/node/api/errors";
import { warnOnce } from "@hearsay/node/log/process-warning";
import type { Cache } from "./cache-api.ts";
import type { NodeCache } from "./node-cache.ts";

const argumentCodes = ["BAD_OPTION", "BAD_VALUE", "VALUE_TOO_LARGE"];
const SECOND_KEYV =
  "store already belongs to an instance of Keyv; call keyvStore(cache) for each instance, and add error listeners to Keyv";

/** The option `store` of one instance of Keyv 5 or 6. */
export interface KeyvStore {
  /** Set by Keyv. */
  namespace?: string | undefined;
  /** Empty. Keyv 5 requires it. */
  readonly opts: object;
  /**
   * Called by Keyv when it takes the store. The store emits nothing, and reports errors by rejecting.
   * @throws NodeError BAD_OPTION if another instance of Keyv has taken the store
   */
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

/** Keyv's 0 is no expiry. Any value that is not a number stays as it is, so that the cache refuses it. */
function ttlOf(given: unknown): unknown {
  const isNumeral = typeof given === "string" && given.trim() !== "" && !Number.isNaN(Number(given));
  const ttl = isNumeral ? Number(given) : given;
  return ttl === 0 || ttl === null ? undefined : ttl;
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
  let isInKeyv = false;
  // Keyv 6 leaves namespaces to a store only if the store has all of these methods.
  const store: KeyvStore = {
    namespace: undefined,
    opts: {},
    on(event?: string) {
      if (event !== "error") return store;
      // Keyv passes no namespace with its calls, so the store could not tell two instances apart.
      if (isInKeyv) throw new NodeError("BAD_OPTION", SECOND_KEYV, { option: "store" });
      isInKeyv = true;
      return store;
    },
    get: <V>(key: string) => cache.get(prefixed(key)).catch(warnAndThrow) as Promise<V | undefined>,
    async set(key, value, given) {
      const ttl = ttlOf(given);
      if (typeof ttl === "number" && ttl < 1) await store.delete(key);
      else await own.setAfterRead(prefixed(key), value, ttl).catch(warnAndThrow);
    },
    async setMany(entries) {
      await Promise.all(entries.map(({ key, value, ttl }) => store.set(key, value, ttl)));
      // Keyv 5 passes on the result, and specifies a list for it.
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
