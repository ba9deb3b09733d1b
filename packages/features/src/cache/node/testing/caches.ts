/** Helpers for the tests of the cache in the test pool. */
import type { HearsayNode, NodeError } from "hearsay";
import { type Cache, type CacheOptions, createCache } from "hearsay/cache";
import { createTestPool, type TestPoolOptions } from "hearsay/testing";
import { onTestFinished } from "vitest";

export const keysOf = (length: number) => Array.from({ length }, (_, i) => `key-${i}`);
export const keys = keysOf(30);
export const codeOf = (call: Promise<unknown>) => call.catch((error: NodeError) => error.code);
export const metric = (node: HearsayNode, name: string): number =>
  node.metrics().find((one) => one.name === `hearsay_cache_${name}`)!.samples[0]!.value;

/** The two ways to drop a key. */
export const drops = {
  delete: (cache: Cache, key: string) => cache.delete(key),
  clear: (cache: Cache) => cache.clear(),
};

/** A load that ends when the test says so. */
export function slowLoad() {
  const ends: ((value: unknown) => void)[] = [];
  return { ends, load: () => new Promise((resolve) => ends.push(resolve)) };
}

type Setting = Partial<Pick<TestPoolOptions, "nodes" | "seed"> & Omit<CacheOptions, "name">>;

export async function setUp({ nodes = 3, seed = 1, ...options }: Setting = {}) {
  const pool = await createTestPool({ nodes, seed });
  onTestFinished(() => pool.close());
  const open = (node: HearsayNode) => createCache(node, { name: "test", maxBytes: 64_000_000, ...options });
  const caches = pool.nodes.map(open) as [Cache, Cache, Cache, ...Cache[]];
  await pool.advance("3s");
  const all = (calls: Promise<unknown>[]) => pool.until(Promise.all(calls));
  return {
    pool,
    caches,
    open,
    all,
    write: (i: number, value: unknown, some = keys) => all(some.map((key) => caches[i]!.set(key, value))),
    /** The distinct results. */
    read: async (i: number, some = keys) => [...new Set(await all(some.map((key) => caches[i]!.get(key))))],
    keyAt: (i: number) => keys.find((key) => pool.nodes[i]!.owner(key)!.name === `node-${i}`)!,
    async restart(i: number) {
      caches[i] = open(await pool.restart(i));
    },
  };
}
