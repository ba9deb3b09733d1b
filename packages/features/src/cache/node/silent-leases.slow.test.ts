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

test("the result of a load that blocks its process for 2 s is stored", async () => {
  const { pool, caches, read, keyAt } = await setUp();
  const [{ load, ends }, key] = [slowLoad(), keyAt(2)];
  const blocking = caches[0].fetch(key, load);
  await pool.until(() => ends.length === 1);
  pool.pause(0, "2s");
  expect(await pool.until(caches[1].fetch(key, () => "second"))).toBe("second");
  ends[0]!("first");
  await pool.until(blocking);
  await pool.advance("1s");
  expect(await read(1, [key])).toEqual(["first"]);
});
