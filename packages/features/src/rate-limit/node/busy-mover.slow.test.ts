/** A hit is added to a count that moves, although the former owner pauses during the move. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { keys, storeOf } from "./testing/stores.ts";

/** Only node 0 knows the counts of the keys, which have three hits each. Node 1 is their next owner. The owners have just changed. */
async function setUp() {
  const pool = await createTestPool(3);
  onTestFinished(() => pool.until(pool.close()));
  const node = pool.nodes[0]!;
  const stores = pool.nodes.map((one) => storeOf(one, 60_000, { timeoutMs: 150 }));
  await pool.advance("1s");
  const ownersOf = (key: string) => node.owners(stores[0]!.prefix + key, 2).map(({ name }) => name);
  const own = keys.filter((key) => ownersOf(key).join() === "node-0,node-1");
  async function hit(server: number) {
    const counts = await Promise.all(own.map(stores[server]!.increment));
    return [...new Set(counts.map(({ totalHits }) => totalHits))];
  }
  await pool.until(Promise.all([hit(0), hit(0), hit(0)]));
  await pool.advance("1s");
  return { pool, node, hit };
}

test.each([0.1, 0.5, 2])("the former owner's own hit precedes the move, and its pause by %f ms", async (ms) => {
  const { pool, node, hit } = await setUp();
  void node.leave();
  await pool.advance(0.1);
  const counts = hit(0);
  await pool.advance(ms);
  pool.pause(0, 120);
  expect(await pool.until(counts)).toEqual([4]);
});

test("the count arrives at the new owner while a hit waits for the former one", async () => {
  const { pool, node, hit } = await setUp();
  pool.pause(1, 50);
  pool.pause(2, 20);
  void node.leave();
  const counts = hit(2);
  await pool.advance(10);
  pool.pause(0, 400);
  expect(await pool.until(counts)).toEqual([4]);
});
