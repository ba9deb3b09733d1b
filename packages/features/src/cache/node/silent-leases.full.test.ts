/** Leases whose holder is silent, or has never learned of them. They must not hold up the callers on healthy members. */

import type { TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { setUp, slowLoad } from "./testing/caches.ts";

const faults: Record<string, (pool: TestPool) => void> = {
  stalls: (pool) => pool.pause(0, "2s"),
  freezes: (pool) => pool.pause(0, "15s"),
  crashes: (pool) => pool.crash(0),
  "loses its network": (pool) => pool.partition([0]),
};

test.each(Object.keys(faults))("fetch answers within 1.5 s if the loading member %s", async (fault) => {
  const { pool, caches, keyAt } = await setUp();
  const [{ load, ends }, key] = [slowLoad(), keyAt(2)];
  caches[0].fetch(key, load).catch(() => {});
  await pool.until(() => ends.length === 1);
  faults[fault]!(pool);
  const calls = [caches[1], caches[2]].map((cache) => cache.fetch(key, () => "loaded"));
  expect(await pool.until(Promise.all(calls), 1500)).toEqual(["loaded", "loaded"]);
});

test("fetch answers within 1.5 s after a stalled owner has granted a lease too late", async () => {
  const { pool, caches, read, keyAt } = await setUp();
  const key = keyAt(2);
  await read(0);
  pool.pause(2, "2s");
  for (const end = pool.now() + 6000; pool.now() < end; await pool.advance(100)) {
    const call = caches[0].fetch(key, () => "loaded");
    expect(await pool.until(call, 1500)).toBe("loaded");
  }
  expect(await read(1, [key])).toEqual(["loaded"]);
});

test.each(Object.keys(faults))(
  "one caller takes over and stores its result if the loading member %s",
  async (fault) => {
    const { pool, caches, all, read, keyAt } = await setUp({ nodes: 4 });
    const [{ load, ends }, key] = [slowLoad(), keyAt(2)];
    caches[0].fetch(key, load).catch(() => {});
    await pool.until(() => ends.length === 1);
    faults[fault]!(pool);
    let loads = 0;
    expect(await all(caches.slice(1).map((cache) => cache.fetch(key, () => ++loads)))).toEqual([1, 1, 1]);
    expect(await read(1, [key])).toEqual([1]);
  },
);

test("a lease that passes from one hung load to the next holds no caller for over two minutes", async () => {
  const { pool, caches } = await setUp({ nodes: 4 });
  const { load, ends } = slowLoad();
  for (const cache of caches) cache.fetch("k", load).catch(() => {});
  await pool.advance("110s");
  expect(ends).toHaveLength(2);
  await pool.advance("11s");
  expect(ends).toHaveLength(4);
});

test("the result of a load that blocks its process for 2 s is stored", async () => {
  const { pool, caches, read, keyAt } = await setUp();
  const [{ load, ends }, key] = [slowLoad(), keyAt(2)];
  const blocking = caches[0].fetch(key, load);
  await pool.until(() => ends.length === 1);
  pool.pause(0, "2s");
  caches[1].fetch(key, load).catch(() => {});
  await pool.until(() => ends.length === 2, 1500);
  ends[0]!("first");
  await pool.until(blocking);
  await pool.advance("1s");
  expect(await read(1, [key])).toEqual(["first"]);
});
