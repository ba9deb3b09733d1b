/** The calls of the cache in a calm test pool. */
import { createCache, keyvStore } from "hearsay/cache";
import { expect, onTestFinished, test, vi } from "vitest";
import { codeOf, keys, keysOf, metric, setUp, slowLoad } from "./testing/caches.ts";

test("all members see each write, until its ttl ends", async () => {
  const { pool, caches, all, read, write } = await setUp();
  const [a, b, c] = caches;
  for (const value of [null, 0, "", "\x01", "ü", "\ud800", "\0ü日本", { bytes: Buffer.from([0, 255]) }, undefined]) {
    await pool.until(a.set("k", value));
    expect(await all(caches.map((one) => one.get("k")))).toEqual([value, value, value]);
  }
  expect([metric(pool.nodes[0]!, "hits_total"), metric(pool.nodes[0]!, "misses_total")]).toEqual([8, 1]);
  await all(keys.map((key) => b.set(key, 1, { ttl: 1000 })));
  await pool.advance(900);
  expect(await read(2)).toEqual([1]);
  await pool.advance(100);
  expect(await read(2)).toEqual([undefined]);
  await write(0, 2);
  expect(await all([c.delete("key-0"), c.delete("none")])).toEqual([true, false]);
  await pool.until(b.clear());
  expect(await read(0)).toEqual([undefined]);
});

test.each([{ ttlMs: 1000 }, { ttl: 1000, ttlMs: 1 }])(
  "set and fetch with %o expire after a second",
  async (options) => {
    const { pool, caches, read } = await setUp({ nodes: 1 });
    await pool.until(caches[0].set("set", 1, options));
    await pool.until(caches[0].fetch("fetched", () => 1, options));
    await pool.advance(500);
    expect(await read(0, ["set", "fetched"])).toEqual([1]);
    await pool.advance(500);
    expect(await read(0, ["set", "fetched"])).toEqual([undefined]);
  },
);

test.each(["ttl", "ttlMs"])("set and fetch refuse an invalid %s, and store nothing", async (option) => {
  const { pool, caches, read } = await setUp({ nodes: 1 });
  const refusal = { code: "BAD_OPTION", option, message: expect.stringContaining(`${option} must be at least 1 ms`) };
  for (const value of [0, -1, Number.NaN, null, "100"]) {
    const options = { [option]: value };
    await expect(pool.until(caches[0].set("set", 1, options))).rejects.toMatchObject(refusal);
    await expect(pool.until(caches[0].fetch("fetched", () => 1, options))).rejects.toMatchObject(refusal);
  }
  expect(await read(0, ["set", "fetched"])).toEqual([undefined]);
});

test("concurrent writes of a key keep each member's order", async () => {
  const { caches, all, read } = await setUp();
  await all(caches.flatMap((one) => keys.flatMap((key) => [one.set(key, 1), one.delete(key), one.set(key, 2)])));
  expect(await read(0)).toEqual([2]);
});

test("a full cache evicts the least recently used entries, and too large a value removes the old one", async () => {
  const { pool, read, write } = await setUp({ nodes: 1, maxBytes: 3000 });
  await write(0, 1, ["hot"]);
  for (const key of keysOf(20)) {
    await write(0, 1, [key]);
    expect(await read(0, ["hot"])).toEqual([1]);
  }
  expect(metric(pool.nodes[0]!, "bytes")).toBeLessThanOrEqual(3000);
  expect(metric(pool.nodes[0]!, "evictions_total")).toBe(10);
  await write(0, "x".repeat(3000), ["hot"]);
  expect(await read(0, ["hot", "key-0"])).toEqual([undefined]);
});

test("one caller in the pool loads, also for longer than a lease", async () => {
  const { pool, caches, all, read } = await setUp();
  const { load, ends } = slowLoad();
  const calls = [...caches, ...caches].map((one) => one.fetch("k", load));
  await pool.advance("7s");
  ends[0]!(1);
  expect([await all(calls), ends.length, await read(0, ["k"])]).toEqual([[1, 1, 1, 1, 1, 1], 1, [1]]);
});

test.each(["delete", "clear", "set"] as const)("%s voids a running load", async (verb) => {
  const { pool, caches, read } = await setUp();
  const { load, ends } = slowLoad();
  const first = caches[0].fetch("k", load);
  await pool.until(() => ends.length > 0);
  await pool.until<unknown>(verb === "clear" ? caches[1].clear() : caches[1][verb]("k", "new"));
  expect(await pool.until(caches[0].fetch("k", () => "new"))).toBe("new");
  ends[0]!("old");
  expect([await pool.until(first), await read(2, ["k"])]).toEqual(["old", ["new"]]);
});

test.each([
  ["throws", 1, 500, "DOWN"],
  ["aborts", 0, 500, "ABORTED"],
  ["crashes", 1, 4000, "CLOSED"],
  ["hangs", 0, 64_000, "late"],
])("another caller takes over if the loading one %s", async (fault, other, limitMs, outcome) => {
  const { pool, caches, keyAt } = await setUp();
  const [{ load, ends }, stop] = [slowLoad(), new AbortController()];
  const first = codeOf(caches[0].fetch(keyAt(2), load, { signal: stop.signal }));
  await pool.until(() => ends.length > 0);
  const second = caches[other]!.fetch(keyAt(2), () => 2);
  await pool.advance(100);
  if (fault === "throws") ends[0]!(Promise.reject({ code: "DOWN" }));
  if (fault === "aborts") stop.abort();
  if (fault === "crashes") pool.crash(0);
  expect(await pool.until(second, limitMs)).toBe(2);
  ends[0]!("late");
  expect(await pool.until(first)).toBe(outcome);
});

test("wrong arguments and calls on a closed node are refused", async () => {
  const { pool, caches, open, all, keyAt } = await setUp();
  const [node, cache] = [pool.nodes[0]!, caches[0]];
  expect(open(node)).toBe(cache);
  for (const options of [undefined, { name: "x" }, { name: "", maxBytes: 1 }, { name: "test", maxBytes: 1 }])
    expect(() => createCache(node, options as never)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
  const wrong = [
    cache.get(1 as never),
    cache.get("\ud800"),
    cache.delete("k".repeat(16_385)),
    cache.set("k", 1, { ttl: 0 }),
    cache.set("k", 1, 5 as never),
    cache.fetch("k", 1 as never),
  ];
  expect(await all(wrong.map(codeOf))).toEqual(wrong.map(() => "BAD_OPTION"));
  expect(await codeOf(cache.set("k", Promise.resolve(1)))).toBe("BAD_VALUE");
  expect(await codeOf(cache.set("k", Buffer.alloc(2 ** 21)))).toBe("VALUE_TOO_LARGE");
  const pending = codeOf(cache.set(keyAt(1), 1));
  pool.crash(0);
  expect(await pool.until(pending)).toBe("CLOSED");
  const late = [cache.get("k"), cache.set("k", 1), cache.clear(), cache.fetch("k", () => 1)];
  expect(await all(late.map(codeOf))).toEqual(late.map(() => "CLOSED"));
});

test("a ttl can be a text for Keyv, and refused arguments warn once", async () => {
  const { pool, caches, all, read } = await setUp({ nodes: 1 });
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const store = keyvStore(caches[0]);
  await all([store.set("k", 1, "1000")]);
  expect([await read(0, ["k"]), warn.mock.calls]).toEqual([[1], []]);
  await pool.advance(1000);
  expect(await read(0, ["k"])).toEqual([undefined]);
  expect(await all(["1m", "2m"].map((ttl) => codeOf(store.set("k", 1, ttl))))).toEqual(["BAD_OPTION", "BAD_OPTION"]);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringContaining('ttl must be at least 1 ms, or undefined for no expiry, received "1m"'),
  ]);
});
