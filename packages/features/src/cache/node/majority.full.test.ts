/** The option `majority`: no side of a partition reads a value whose `delete` has resolved. */

import type { HearsayNode } from "hearsay";
import { createCache, keyvStore } from "hearsay/cache";
import { expect, test } from "vitest";
import { poolWith } from "../../ring/node/testing/documents.ts";
import { codeOf, keys, setUp } from "./testing/caches.ts";

const reasonsOf = (node: HearsayNode) => node.health().reasons.filter(({ code }) => code.startsWith("cache-"));

/** All keys have the value "old". */
async function logins(size: number, options = {}) {
  const scene = await setUp({ nodes: Array(size).fill(options), majority: true });
  const { pool, write, caches, all } = scene;
  await pool.advance("2s");
  await write(0, "old");
  async function reunite() {
    pool.heal();
    await pool.until(() => pool.nodes.every((node) => node.alive().length === pool.nodes.length - 1), "5m");
    await pool.advance("3s");
  }
  /** The distinct outcomes. */
  async function remove(i: number, some = keys) {
    return [...new Set(await all(some.map((key) => codeOf(caches[i]!.delete(key).then(() => "resolved")))))];
  }
  return { ...scene, reunite, remove };
}

const splits = [
  { size: 2, side: [1] },
  { size: 3, side: [2] },
  { size: 4, side: [2, 3] },
  { size: 5, side: [3, 4] },
  { size: 4, side: [3], options: { hostGraceMs: 500 } },
];

test.each(splits)("no member reads a deleted value in or after the partition %j", async ({ size, side, options }) => {
  const { pool, caches, all, read, reunite } = await logins(size, options);
  const readEverywhere = (key: string) => Promise.all(caches.map((cache) => cache.get(key)));
  const calls: Promise<unknown>[] = [];
  pool.partition(side);
  for (const [i, key] of keys.entries()) {
    calls.push(codeOf(caches[i % size]!.delete(key).then(() => readEverywhere(key))));
    await pool.advance(i > 15 ? 800 : 1);
  }
  const results = (await all(calls)).flat();
  expect(results).toContain(undefined);
  expect(results).not.toContain("old");
  await reunite();
  expect(await read(0)).toEqual([undefined]);
});

test("a minority misses at once, rejects and reports it, while the majority caches", async () => {
  const { pool, caches, read, write, remove, reunite } = await logins(3);
  pool.partition([2]);
  await pool.advance("30s");
  await write(0, "new");
  expect([await read(1), await read(2), await remove(2)]).toEqual([["new"], [undefined], ["TIMED_OUT"]]);
  expect(
    await pool.until(
      caches[2].fetch("k", () => "loaded"),
      1,
    ),
  ).toBe("loaded");
  expect(await pool.until(codeOf(keyvStore(caches[2]).set(keys[0]!, 1)), 500)).toBe("TIMED_OUT");
  await expect(pool.until(caches[2].clear())).rejects.toThrow("cannot reach a majority");
  expect(pool.nodes.map(reasonsOf)).toMatchObject([[], [], [{ code: "cache-minority" }]]);
  await reunite();
  expect(pool.nodes.flatMap(reasonsOf)).toEqual([]);
});

test.each(["3s", "30s"])("a delete that was rejected %s into a cut removes its key at the reunion", async (time) => {
  const { pool, read, write, remove, reunite } = await logins(3);
  const ended = keys.slice(0, 15);
  const kept = keys.slice(15).filter((key) => pool.nodes[0]!.owner(key)!.name !== "node-2");
  pool.partition([2]);
  await pool.advance(time);
  await write(0, "old");
  expect(await remove(2, ended)).toEqual(["TIMED_OUT"]);
  pool.heal();
  await pool.until(() => pool.nodes.every((node) => node.alive().length === 2), "5m");
  expect(await read(2, ended)).toEqual([undefined]);
  await reunite();
  expect([await read(0, ended), await read(2, kept)]).toEqual([[undefined], ["old"]]);
});

test.each([
  { size: 3, first: [0], time: "30s", second: [1] },
  { size: 3, first: [0], time: "3s", second: [1], options: { hostGraceMs: 500 } },
  { size: 5, first: [0, 3], time: "9s", second: [1, 4] },
  { size: 5, first: [0, 3], time: "80s", second: [1, 4] },
])(
  "a substitute reads no deleted value when the partition moves: %j",
  async ({ size, first, time, second, options }) => {
    const { pool, caches, all } = await logins(size, options);
    pool.partition(first);
    await pool.advance(time);
    await all(keys.map((key) => caches[1].fetch(key, () => "old")));
    pool.partition(second);
    await pool.until(pool.nodes[0]!.join([`${pool.nodes[2]!.address}:${pool.nodes[2]!.port}`]));
    const reads = keys.map((key) => codeOf(caches[0].delete(key).then(() => caches[1].get(key))));
    expect(await all(reads)).not.toContain("old");
  },
);

test.each(["leave", "crash"])("the last owner serves after the others %s", async (fate) => {
  const { pool, all, read, write, keyAt } = await logins(3);
  const key = keyAt(0);
  await all([1, 2].map(async (i) => (fate === "leave" ? pool.nodes[i]!.leave() : pool.crash(i))));
  await pool.advance("5s");
  expect(await read(0, [key])).toEqual(["old"]);
  await write(0, "new");
  expect(await read(0)).toEqual(["new"]);
});

test("a first member serves alone, and keeps its entries through joins, idle time and a deploy", async () => {
  const { pool, caches, open, read, restart } = await logins(1);
  expect(await read(0)).toEqual(["old"]);
  for (const i of [1, 2]) caches[i] = open(await pool.add());
  for (const i of [0, 1, 2]) {
    await pool.advance("5s");
    expect([await read(i), pool.nodes.flatMap(reasonsOf)]).toEqual([["old"], []]);
    await pool.until(pool.nodes[i]!.leave());
    await restart(i);
  }
});

test("owners can be lost one at a time, until half are silent; forceLeave from a new member ends that", async () => {
  const { pool, read, write } = await logins(4);
  for (const i of [3, 2, 1]) {
    pool.crash(i, { powerCut: true });
    await pool.advance("80s");
    await write(0, i);
    expect(await read(0)).toEqual([i > 1 ? i : undefined]);
  }
  expect(reasonsOf(pool.nodes[0]!)[0]!.message).toMatch(/1 of its 2 owners \("node-1"\).*node\.forceLeave/);
  await pool.until((await pool.add()).forceLeave("node-1"));
  await pool.advance("1s");
  await write(0, "new");
  expect([await read(0), reasonsOf(pool.nodes[0]!)]).toEqual([["new"], []]);
});

const restarts = [
  { size: 3, lost: [2], restarted: [1], after: "1ms", away: "1s" },
  { size: 3, lost: [2], restarted: [1], after: "30s", away: "90s" },
  { size: 5, lost: [3, 4], restarted: [1], after: "20s", away: "3s" },
  { size: 6, lost: [4, 5], restarted: [2, 3], after: "20s", away: "3s" },
].flatMap((one) => ["leave", "crash"].map((fate) => ({ ...one, fate })));

test.each(restarts)("owners that restart beside a lost machine restore the majority: %j", async (scenario) => {
  const { size, lost, restarted, after, away, fate } = scenario;
  const { pool, all, read, write, restart } = await logins(size);
  for (const i of lost) pool.crash(i, { powerCut: true });
  await pool.advance(after);
  for (const round of [1, 2]) {
    await all(restarted.map(async (i) => (fate === "leave" ? pool.nodes[i]!.leave() : pool.crash(i))));
    await pool.advance(away);
    for (const i of restarted) await restart(i);
    await pool.advance("20s");
    await write(0, round);
    expect([await read(0), await read(1), reasonsOf(pool.nodes[0]!)]).toEqual([[round], [round], []]);
  }
});

test("the seat of an owner that has left goes to no other name, because the owner can return on the other side", async () => {
  const { pool, caches, open, read, write, remove, restart } = await logins(3);
  pool.partition([2]);
  await pool.advance("15s");
  await pool.until(pool.nodes[1]!.leave());
  caches[3] = open(await pool.add());
  pool.partition([1, 2]);
  await restart(1);
  await pool.advance("40s");
  await write(2, "new");
  expect([await remove(0), await remove(3), await read(2)]).toEqual([["TIMED_OUT"], ["TIMED_OUT"], ["new"]]);
});

test("a lost majority names the missing owners, stays ready, and ends with reconnectTimeoutMs", async () => {
  const { pool, open, read, write } = await logins(3, { config: { reconnectTimeoutMs: 30_000 } });
  for (const i of [1, 2]) pool.crash(i, { powerCut: true });
  await pool.advance("20s");
  open(await pool.add());
  await pool.advance("5s");
  expect(reasonsOf(pool.nodes[0]!)[0]!.message).toMatch(/writes are rejected.*\["node-1","node-2"\].*forceLeave/);
  expect([0, 3].map((i) => pool.nodes[i]!.health().ready)).toEqual([true, true]);
  await pool.advance("45s");
  await write(0, "new");
  expect(await read(0)).toEqual(["new"]);
});

test("newcomers give a minority no majority", async () => {
  const { pool, caches, open, read, remove } = await logins(3);
  pool.partition([1, 2]);
  await pool.advance("30s");
  for (const i of [3, 4]) caches[i] = open(await pool.add());
  await pool.advance("15s");
  expect(pool.nodes[0]!.alive()).toHaveLength(2);
  expect([await read(3), await remove(4)]).toEqual([[undefined], ["TIMED_OUT"]]);
  expect(reasonsOf(pool.nodes[3]!)[0]!.message).toContain('member "node-0" cannot reach a majority');
});

test("an owner that restarts behind a partition confirms no write", async () => {
  const { pool, remove, restart } = await logins(3);
  pool.partition([2]);
  pool.crash(2);
  await restart(2);
  await pool.advance("15s");
  expect(await remove(2)).toEqual(["TIMED_OUT"]);
});

test("a minority drops its entries if the whole majority has restarted meanwhile", async () => {
  const { pool, read, remove, restart, reunite } = await logins(3);
  pool.partition([2]);
  await pool.advance("30s");
  expect(await remove(0)).toEqual(["resolved"]);
  for (const i of [0, 1]) pool.crash(i);
  pool.heal();
  for (const i of [0, 1]) await restart(i);
  await reunite();
  expect(await read(2)).toEqual([undefined]);
});

test("an owner without the option causes one warning and a health reason, and a script causes none", async () => {
  const { pool, warnings } = await poolWith("cache-mixed", 3, 1);
  const cache = createCache(pool.nodes[0]!, { name: "test", maxBytes: 1e6, majority: true });
  createCache(pool.nodes[1]!, { name: "test", maxBytes: 0 });
  createCache(pool.nodes[2]!, { name: "test", maxBytes: 1e6 });
  await pool.advance("5s");
  expect(reasonsOf(pool.nodes[0]!)).toMatchObject([{ code: "cache-mixed" }]);
  const values = await pool.until(Promise.all(keys.map((key) => cache.set(key, 1).then(() => cache.get(key)))));
  expect(new Set(values)).toEqual(new Set([1]));
  await pool.until(pool.nodes[2]!.leave());
  expect([warnings, reasonsOf(pool.nodes[0]!)]).toEqual([[expect.stringContaining('member "node-2" owns')], []]);
});

test("the option is a boolean, and the same in each call", async () => {
  const { pool } = await logins(1);
  const open = (majority: unknown) => () =>
    createCache(pool.nodes[0]!, { name: "test", maxBytes: 64_000_000, majority: majority as boolean });
  expect(open("true")).toThrow("must be a boolean");
  expect(open(undefined)).toThrow("to match the cache that is already open");
});

test("an owner that restarts in a partition stops serving when its side becomes the minority", async () => {
  const { pool, caches, all, read, remove, restart } = await logins(5);
  pool.partition([3, 4]);
  await pool.advance("20s");
  await pool.until(pool.nodes[1]!.leave());
  await pool.advance("2s");
  await restart(1);
  await pool.advance("5s");
  pool.partition([0, 3, 4]);
  await pool.advance("90s");
  await all(keys.map((key) => caches[1].fetch(key, () => "old")));
  await pool.advance("1s");
  expect([await remove(0), await read(1)]).toEqual([["resolved"], [undefined]]);
});

test.each([4, 5])("an owner that reaches three of %i serves beside a cut link between the other two", async (size) => {
  const { pool, read, write, keyAt } = await logins(size);
  const own = [keyAt(0)];
  for (let lost = 3; lost < size; lost++) pool.crash(lost, { powerCut: true });
  pool.cut(1, 2);
  // In the second period, only the first owner stops counting the lost machines.
  for (const period of ["30s", "90s"]) {
    await pool.advance(period);
    await write(0, period, own);
    expect(await read(0, own)).toEqual([period]);
  }
});
