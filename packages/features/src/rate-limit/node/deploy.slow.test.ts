/** Counts through joins, leaves, drains, crashes and pauses, in the test pool. */
import type { HearsayNode } from "hearsay";
import type { ExpressStore } from "hearsay/rate-limit";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { keys, metric, storeOf } from "./testing/stores.ts";

const HOUR_MS = 3_600_000;
const storeAt = (node: HearsayNode) => storeOf(node, HOUR_MS);

/** A settled pool whose first nodes have a store. */
async function setUp(nodes: number, withStore = nodes) {
  const pool = await createTestPool(nodes);
  onTestFinished(() => pool.close());
  const stores = pool.nodes.slice(0, withStore).map(storeAt);
  await pool.advance("5s");
  const forAll = <T>(call: (key: string) => Promise<T>) => pool.until(Promise.all(keys.map(call)));
  /** Hits each key, and returns the distinct counts. */
  const hit = async (store: ExpressStore) => [...new Set((await forAll(store.increment)).map((one) => one.totalHits))];
  const each = (name: string) => pool.nodes.slice(0, stores.length).map((node) => metric(node, `rate_limit_${name}`));
  const sum = (name: string) => each(name).reduce((a, b) => a + b);
  return { pool, stores, forAll, hit, each, sum };
}

test("a rolling restart keeps all counts and the ends of their windows, without a hit in between", async () => {
  const { pool, stores, hit, sum } = await setUp(3);
  const end = pool.now() + HOUR_MS;
  await hit(stores[0]!);
  for (const i of [0, 1, 2]) {
    const began = pool.now();
    await pool.until(pool.nodes[i]!.leave());
    expect(pool.now() - began).toBeLessThan(1000);
    stores[i] = storeAt(await pool.restart(i));
    await pool.advance("5s");
    expect([sum("keys"), sum("keys_left_behind_total")]).toEqual([keys.length, 0]);
  }
  expect(await hit(stores[0]!)).toEqual([2]);
  expect(+(await pool.until(stores[1]!.get(keys[0]!)))!.resetTime - end).toBeCloseTo(0, -3);
});

test("hits are exact while two members at a time leave and return", async () => {
  const { pool, stores, hit } = await setUp(4);
  let count = 0;
  const hitAt = async (servers: number[], rounds: number) => {
    for (let i = 0; i < rounds; i++) expect(await hit(stores[servers[i % servers.length]!]!)).toEqual([++count]);
  };
  for (const [leaving, staying] of [
    [
      [0, 1],
      [2, 3],
    ],
    [
      [2, 3],
      [0, 1],
    ],
  ] as [number[], number[]][]) {
    await hitAt(staying, 2);
    const left = Promise.all(leaving.map((i) => pool.nodes[i]!.leave()));
    await hitAt(staying, 10);
    await pool.until(left);
    for (const i of leaving) {
      stores[i] = storeAt(await pool.restart(i));
      await hitAt([i, ...staying], 4);
    }
  }
});

test.each(["crashed", "paused"])(
  "a new member continues from the counts that others saw of a %s owner",
  async (end) => {
    const { pool, stores, hit } = await setUp(4, 3);
    await hit(stores[0]!);
    // A count that has risen within one transit time before a hit may include that hit.
    await pool.advance(20);
    if (end === "crashed") pool.crash(1);
    else pool.pause(1, "3s");
    expect(await hit(storeAt(pool.nodes[3]!))).toEqual([2]);
    expect(metric(pool.nodes[3]!, "rate_limit_fallbacks_total")).toBeGreaterThan(0);
  },
);

test("a drain moves the counts", async () => {
  const { pool, stores, hit, each } = await setUp(3);
  await hit(stores[0]!);
  await pool.until(pool.nodes[0]!.ring().drain());
  await pool.advance(100);
  expect(each("keys")[0]).toBe(0);
  pool.crash(0);
  expect(await hit(stores[1]!)).toEqual([2]);
});

test.each(["is declared failed", "restarts at once"])("counts continue if their owner crashes and %s", async (end) => {
  const { pool, stores, hit } = await setUp(3);
  for (const server of [0, 0, 0]) await hit(stores[server]!);
  pool.crash(1);
  if (end === "restarts at once") storeAt(await pool.restart(1));
  await pool.advance("30s");
  expect(await hit(stores[0]!)).toEqual([4]);
  await pool.advance(100);
  expect(await hit(stores[2]!)).toEqual([5]);
});

test.each(["leaves", "has crashed"])("a remembered count does not undo a reset, if the owner %s", async (event) => {
  const { pool, stores, forAll, hit } = await setUp(3);
  for (const server of [0, 0, 0]) await hit(stores[server]!);
  if (event === "has crashed") pool.crash(1);
  await pool.advance("30s");
  await forAll(stores[2]!.resetKey);
  if (event === "leaves") await pool.until(pool.nodes[1]!.leave());
  expect(await hit(stores[0]!)).toEqual([1]);
});

test("members without a store own no keys until they have one, and the others keep the keys of the whole ring", async () => {
  const { pool, stores, hit, each, sum } = await setUp(5, 3);
  for (const [i, store] of stores.entries()) expect(await hit(store)).toEqual([i + 1]);
  expect(sum("fallbacks_total")).toBe(0);
  await pool.advance("5m");
  stores.push(...pool.nodes.slice(3).map(storeAt));
  expect(await hit(stores[4]!)).toEqual([4]);
  await pool.advance("1s");
  const owners = keys.map((key) => pool.nodes[0]!.owner(stores[0]!.prefix + key)!.name);
  expect(each("keys")).toEqual(pool.nodes.map(({ name }) => owners.filter((owner) => owner === name).length));
});

test.each([false, true])("a busy new owner does not count a hit twice (with refunds: %s)", async (hasRefunds) => {
  const { pool, stores, hit } = await setUp(3, 2);
  stores.push(storeAt(pool.nodes[2]!));
  await pool.advance(500);
  pool.pause(2, 400);
  if (hasRefunds) for (const key of keys) void stores[0]!.decrement(`other ${key}`);
  expect(await hit(stores[0]!)).toEqual([1]);
  await pool.advance(500);
  expect(await hit(stores[0]!)).toEqual([2]);
});

test("refunds and resets reach a busy owner later, once", async () => {
  const { pool, stores, forAll, hit, sum } = await setUp(3);
  for (const server of [0, 1, 2, 0, 2]) await hit(stores[server]!);
  const whileBusy = async (calls: ((key: string) => Promise<void>)[]) => {
    pool.pause(1, "1500ms");
    const began = pool.now();
    await forAll((key) => Promise.all(calls.map((call) => call(key))));
    expect(pool.now() - began).toBeLessThan(350);
    await pool.advance("3s");
  };
  await whileBusy([stores[0]!.decrement, stores[2]!.decrement]);
  expect([await hit(stores[0]!), await hit(stores[2]!)]).toEqual([[4], [5]]);
  await whileBusy([stores[0]!.resetKey]);
  expect([await hit(stores[2]!), await hit(stores[0]!)]).toEqual([[1], [2]]);
  expect(sum("lost_corrections_total")).toBe(0);
});

test("refunds count once while the owner is down, and after its keys have moved", async () => {
  const { pool, stores, forAll, hit } = await setUp(3);
  for (const server of [0, 0, 0]) await hit(stores[server]!);
  pool.crash(1);
  for (let i = 0; i < 3; i++) {
    expect(await hit(stores[0]!)).toEqual([4]);
    await forAll(stores[0]!.decrement);
  }
  await pool.advance("40s");
  expect([await hit(stores[0]!), await hit(stores[2]!)]).toEqual([[4], [5]]);
});

test("refunds and resets that the owner never confirms resolve, and a metric counts them", async () => {
  const { pool, stores, forAll, hit, each } = await setUp(2);
  await hit(stores[0]!);
  const away = each("keys")[1]!;
  pool.crash(1, { powerCut: true });
  await forAll((key) => Promise.all([stores[0]!.decrement(key), stores[0]!.resetKey(key)]));
  await pool.advance("40s");
  expect(each("lost_corrections_total")[0]).toBe(2 * away);
});

test("a leave does not wait for a silent heir, whose keys go to the next owner", async () => {
  const { pool, stores, hit, each } = await setUp(3);
  await hit(stores[0]!);
  const [own, , others] = each("keys") as [number, number, number];
  pool.pause(1, "5s");
  const left = pool.nodes[0]!.leave();
  await pool.advance(450);
  const leftBehind = each("keys_left_behind_total")[0]!;
  const kept = each("keys")[2]!;
  await pool.until(left);
  expect([leftBehind, kept]).toEqual([0, own + others]);
});
