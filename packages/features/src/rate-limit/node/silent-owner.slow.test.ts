/** A server waits for a silent owner once, in the test pool. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { keys, metric, storeOf } from "./testing/stores.ts";

/** Node 0 hits a key of node 1. */
async function setUp() {
  const pool = await createTestPool(3);
  onTestFinished(() => pool.close());
  const node = pool.nodes[0]!;
  const store = pool.nodes.map((one) => storeOf(one))[0]!;
  await pool.advance("5s");
  const key = keys.find((key) => node.owner(store.prefix + key)!.name === "node-1")!;
  const hit = async (through = store) => {
    const began = pool.now();
    const { totalHits } = await through.increment(key);
    return { count: totalHits, ms: pool.now() - began };
  };
  await pool.until(hit());
  return { pool, node, hit, fallbacks: () => metric(node, "rate_limit_fallbacks_total") };
}

test.each([500, 1500])("hits share one wait for an owner that pauses for %i ms, and count once", async (pauseMs) => {
  const { pool, hit, fallbacks } = await setUp();
  const resumesAt = pool.now() + pauseMs;
  pool.pause(1, pauseMs);
  let waitedMs = 0;
  for (let expected = 2; expected <= 11; expected++) {
    const { count, ms } = await pool.until(hit());
    expect(count).toBe(expected);
    waitedMs += ms;
  }
  expect(waitedMs).toBeLessThan(350);
  await pool.advance(resumesAt + 20 - pool.now());
  expect([(await pool.until(hit())).count, fallbacks()]).toEqual([12, 10]);
});

test("a store with a longer time limit still waits", async () => {
  const { pool, node, hit, fallbacks } = await setUp();
  pool.pause(1, 800);
  await pool.until(hit());
  await pool.until(hit(storeOf(node, 60_000, { timeoutMs: 2000 })));
  expect(fallbacks()).toBe(1);
});

test("an owner that just misses the time limit answers the next hit", async () => {
  const { pool, hit, fallbacks } = await setUp();
  pool.pause(1, 280);
  await pool.until(hit().then(() => hit()));
  expect(fallbacks()).toBe(1);
});

test("a server does not take its own pause for the owner's silence", async () => {
  const { pool, hit, fallbacks } = await setUp();
  pool.pause(1, 750);
  const hits = hit().then(() => hit());
  await pool.advance(10);
  pool.pause(0, 600);
  await pool.until(hits);
  expect(fallbacks()).toBe(1);
});

test("counts that have bypassed a frozen heir stay in force before and after its failure, without a further wait", async () => {
  const pool = await createTestPool(4);
  onTestFinished(() => pool.close());
  const stores = pool.nodes.map((node) => storeOf(node));
  await pool.advance("5s");
  const ownerOf = (key: string) => pool.nodes[1]!.owner(stores[0]!.prefix + key)!.name;
  const ofLeaver = Array.from({ length: 1000 }, (_, i) => `client-${i}`).filter((key) => ownerOf(key) === "node-0");
  await pool.until(Promise.all(ofLeaver.map((key) => stores[0]!.increment(key))));
  pool.pause(3, "30s");
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 1000 }));
  const leftAt = pool.now();
  for (const key of ofLeaver.filter((key) => ownerOf(key) === "node-3")) {
    const began = pool.now();
    expect((await pool.until(stores[1]!.increment(key))).totalHits).toBe(2);
    if (began > leftAt + 3000) expect(pool.now() - began).toBeLessThan(100);
    await pool.advance(200);
  }
  expect(pool.nodes[1]!.member("node-3")!.status).toBe("failed");
});
