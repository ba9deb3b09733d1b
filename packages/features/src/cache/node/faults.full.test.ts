/** The table of docs/guides/cache.md: deploys, crashes, pauses, cut pairs and partitions in the test pool. */

import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { codeOf, keys, keysOf, setUp, slowLoad } from "./testing/caches.ts";

test.each([
  [[[0], [1], [2], [3]]],
  [
    [
      [0, 1],
      [2, 3],
    ],
  ],
])("a deploy in the steps %j keeps all entries, with their ttl", async (steps) => {
  const { pool, caches, all, read, write, restart } = await setUp({ nodes: 4 });
  const many = keysOf(600);
  await write(0, 1, many);
  await all(keys.map((key) => caches[0].set(key, 1, { ttl: 30_000 })));
  const expiry = pool.now() + 30_000;
  for (const step of steps) {
    await all(step.map((i) => pool.nodes[i]!.leave()));
    await Promise.all(step.map(restart));
  }
  await pool.advance("3s");
  expect(await read(1, many)).toEqual([1]);
  await pool.advance(expiry - pool.now());
  expect(await read(1)).toEqual([undefined]);
});

test.each(["space", "time"])("a deploy that lacks %s keeps the most recently used entries", async (lack) => {
  const { pool, read, write } = await setUp({ nodes: 2, maxBytes: lack === "space" ? 800_000 : 8_000_000 });
  const value = "x".repeat(1000);
  await write(0, value, keysOf(1000));
  await pool.advance("1s");
  await read(0);
  if (lack === "time") pool.setLink(0, { bytesPerSecond: 50_000 });
  await pool.until(pool.nodes[0]!.leave());
  await write(1, value, keysOf(1300).slice(1000));
  expect(await read(1)).toEqual([value]);
  expect(await read(1, keysOf(1000))).toContain(undefined);
});

test("a lease moves with its key", async () => {
  const { pool, caches, all, keyAt } = await setUp();
  const { load, ends } = slowLoad();
  const calls = [0, 1].map((i) => caches[i]!.fetch(keyAt(2), load));
  await pool.advance(100);
  await pool.until(pool.nodes[2]!.leave());
  await pool.advance("5s");
  ends[0]!(1);
  expect([await all(calls), ends.length]).toEqual([[1, 1], 1]);
});

test.each([0, 30, 150, 400])("clear reaches entries that are in transit, %i ms into a leave and a join", async (ms) => {
  const { pool, caches, read, write, restart } = await setUp();
  const many = keysOf(300);
  pool.setLink(2, { bytesPerSecond: 200_000 });
  for (const change of [() => void pool.nodes[2]!.leave(), () => restart(2)]) {
    await write(0, "x".repeat(1000), many);
    await change();
    await pool.advance(ms);
    await pool.until(caches[0].clear());
    await pool.advance("3s");
    expect(await read(1, many)).toEqual([undefined]);
  }
});

test("a crash loses only the member's entries, and writes wait for the next owner", async () => {
  const { pool, read, write, keyAt, restart } = await setUp();
  const [kept, lost] = [keyAt(1), keyAt(2)];
  await write(0, 1);
  pool.crash(2);
  expect(await read(0, [kept, lost])).toEqual([1, undefined]);
  await write(0, 2, [lost]);
  // The next owner cannot know whether the crashed one has confirmed a later write.
  expect(await read(0, [lost])).toEqual([undefined]);
  await write(0, 2, [lost]);
  await restart(2);
  await pool.advance("3s");
  expect(await read(2, [kept, lost])).toEqual([1, 2]);
});

test("a silent owner causes quick misses and one load for each member, and keeps its entries", async () => {
  const { pool, caches, all, read, write, keyAt } = await setUp();
  const key = keyAt(2);
  await write(0, 1);
  pool.pause(2, "2s");
  expect(await pool.until(caches[0].get(key), 600)).toBeUndefined();
  expect(await pool.until(caches[0].get(key), 1)).toBeUndefined();
  let loads = 0;
  expect(await all([1, 2, 3].map(() => caches[0].fetch(key, async () => ++loads)))).toEqual([1, 1, 1]);
  await pool.advance("3s");
  expect(await read(0)).toEqual([1]);
});

test.each(["is silent", "has granted a new lease"])(
  "fetch joins no load from before a delete if the owner %s",
  async (state) => {
    const { pool, caches, all, keyAt } = await setUp();
    const [{ load, ends }, key] = [slowLoad(), keyAt(2)];
    if (state === "is silent") pool.cut(0, 2);
    const first = caches[0].fetch(key, load);
    await pool.until(() => ends.length === 1);
    await pool.until(caches[1].delete(key));
    const later = state === "is silent" ? [] : [caches[1].fetch(key, load)];
    for (let i = 0; i < 5; i++) {
      await pool.advance(50);
      later.push(caches[0].fetch(key, load));
    }
    ends[0]!("old");
    await pool.advance(200);
    for (const end of ends) end("new");
    expect([await pool.until(first), await all(later), ends.length]).toEqual(["old", later.map(() => "new"), 2]);
  },
);

test.each(["throw", "return undefined", "are overtaken"])("fetch waits for at most two loads that %s", async (fate) => {
  const { pool, caches } = await setUp({ nodes: 6 });
  const load = async () => {
    await pool.advance("1s");
    if (fate === "throw") throw new Error("down");
    return fate === "are overtaken" ? caches[0].delete("k") : undefined;
  };
  const beganAt = pool.now();
  await pool.until(Promise.allSettled(caches.map((one) => one.fetch("k", load))));
  expect(pool.now() - beganAt).toBeLessThan(3500);
});

test("between a cut pair, writes reject and never arrive later", async () => {
  const { pool, caches, all, read, write, keyAt } = await setUp();
  await write(0, 1);
  pool.cut(0, 1);
  expect(await all([caches[0].set(keyAt(1), 2), caches[0].clear()].map(codeOf))).toEqual(["TIMED_OUT", "TIMED_OUT"]);
  await write(2, 3);
  pool.heal();
  await pool.advance("20s");
  expect(await read(0)).toEqual([3]);
});

test("a joining node misses at once", async () => {
  const { pool, caches, restart } = await setUp();
  pool.crash(2);
  pool.partition([2]);
  await restart(2);
  expect(
    await pool.until(
      caches[2].fetch("k", () => 1),
      1,
    ),
  ).toBe(1);
  expect(await pool.until(caches[2].get("k"), 1)).toBeUndefined();
});

const returns = ["pause", "short partition", "long partition", "forced leave"].flatMap((fault) =>
  [1, 2, 3].map((seed) => [fault, seed] as const),
);

test.each(returns)("no member reads an older value when an owner returns from a %s (seed %i)", async (fault, seed) => {
  const { pool, caches, all, write, keyAt } = await setUp({ seed });
  const key = keyAt(2);
  await write(0, "old");
  if (fault === "pause") pool.pause(2, "20s");
  else pool.partition([2]);
  if (fault === "forced leave") void codeOf(pool.nodes[0]!.forceLeave("node-2"));
  await pool.until(() => pool.nodes[0]!.alive().length === 1);
  await write(0, "new", [key]);
  if (fault === "long partition") await pool.advance("30s");
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 2), "5m");
  for (let ms = 1; ms < 5000; ms *= 2) {
    expect(await all(caches.map((one) => one.get(key)))).not.toContain("old");
    await pool.advance(ms);
  }
});

test.each([2, 4])("an owner that returns without a refutation gives no peer an older value (seed %i)", async (seed) => {
  const { pool, caches, all, write, keyAt } = await setUp({ seed, nodes: 4 });
  const [key, peers] = [keyAt(2), [0, 1, 3]];
  await write(0, "old");
  pool.partition([2]);
  await pool.until(() => peers.every((i) => pool.nodes[i]!.member("node-2")!.status === "failed"));
  await write(0, "new", [key]);
  // The new incarnation overrides the claim of the owner's death.
  void codeOf(pool.nodes[2]!.setTags({ load: "low" }));
  const reads: Promise<unknown>[] = [];
  for (const i of peers) pool.nodes[i]!.ring().on("change", () => reads.push(caches[i]!.get(key)));
  pool.heal();
  await pool.until(() => reads.length >= peers.length, "5m");
  expect(await all(reads)).not.toContain("old");
  await write(0, "newer", [key]);
});

const tagTimes = ["before", "early in", "late in"].flatMap((time) => [1, 2, 3].map((seed) => [time, seed] as const));

test.each(tagTimes)("an owner with new tags from %s a partition reads no older value (seed %i)", async (time, seed) => {
  const { pool, caches, all, write, keyAt } = await setUp({ seed, nodes: 4 });
  const [key, peers] = [keyAt(2), pool.nodes.toSpliced(2, 1)];
  const setTagsIf = async (now: string) => {
    if (time === now) void codeOf(pool.nodes[2]!.setTags({ load: "low" }));
    await pool.advance(20);
  };
  await write(0, "old");
  // The peers answer questions, but get no gossip.
  pool.setLink(2, { blocksUdp: true });
  await setTagsIf("before");
  pool.partition([2]);
  await setTagsIf("early in");
  await pool.until(() => peers.every((peer) => peer.member("node-2")!.status === "failed"));
  await write(0, "new", [key]);
  await setTagsIf("late in");
  const reads: Promise<unknown>[] = [];
  for (const peer of peers) peer.on("member-join", ({ name }) => name === "node-2" && reads.push(caches[2].get(key)));
  pool.heal();
  await pool.until(() => reads.length >= peers.length, "5m");
  expect(await all(reads)).not.toContain("old");
});

test("new tags cause no miss in calm", async () => {
  const { pool, read, write } = await setUp();
  await write(0, 1);
  for (let i = 0; i < 20; i++) {
    void codeOf(pool.nodes[2]!.setTags({ load: `${i}` }));
    expect([await read(2), await read(0)]).toEqual([[1], [1]]);
    await pool.advance(10 * i);
  }
});

test("a burst above the limits of requests has no misses", async () => {
  const { read, write, keyAt } = await setUp({ nodes: 2 });
  const large = "x".repeat(1_000_000);
  await write(0, large, [keyAt(1)]);
  expect((await read(0, Array(6).fill(keyAt(1)))).map((value) => value === large)).toEqual([true]);
  await write(0, 1, [keyAt(1)]);
  expect(await read(0, Array(17_000).fill(keyAt(1)))).toEqual([1]);
});

test("clear resolves in a large pool whose members have not used the cache yet", async () => {
  await using pool = await createTestPool(33);
  const [cache] = pool.nodes.slice(0, 3).map((node) => createCache(node, { name: "test", maxBytes: 1000 }));
  await pool.until(cache!.clear());
});

test("a hung load delays a later fetch for 3 s while the owner is silent", async () => {
  const { pool, caches, keyAt } = await setUp();
  pool.cut(0, 2);
  void codeOf(caches[0].fetch(keyAt(2), slowLoad().load));
  await pool.advance("1s");
  expect(
    await pool.until(
      caches[0].fetch(keyAt(2), () => 1),
      3100,
    ),
  ).toBe(1);
});
