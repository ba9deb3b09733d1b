/** A hit counts once although members answer late, in the test pool. */
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { keys, storeOf } from "./testing/stores.ts";

/** The owners have just changed, so members ask each other for missing counts. */
async function setUp(before: (pool: Awaited<ReturnType<typeof createTestPool>>) => void = () => {}) {
  const pool = await createTestPool(4);
  onTestFinished(() => pool.close());
  before(pool);
  const stores = pool.nodes.map((node) => storeOf(node));
  const tooHigh: string[] = [];
  let made = 0;
  const hit = (server: number, hitKeys = keys) => {
    made++;
    const one = async (key: string) => {
      const { totalHits } = await stores[server]!.increment(key);
      if (totalHits > made) tooHigh.push(`${key} at ${server}: ${totalHits} after ${made} hits`);
      return totalHits;
    };
    return Promise.all(hitKeys.map(one)).then((counts) => [...new Set(counts)]);
  };
  return { pool, hit, tooHigh, prefix: stores[0]!.prefix };
}

test.each([260, 300, 360, 600])("an owner's replies to one server take %i ms", async (ms) => {
  for (const servers of [[0], [0, 0, 0], [0, 2]]) {
    const { pool, hit, tooHigh } = await setUp();
    await pool.advance(1200);
    const hits = servers.map((server) => hit(server));
    // The owner pauses when it has the hits, and before it has heard from the former owners.
    const handled = () => pool.nodes[1]!.metrics().find(({ name }) => name === "hearsay_request_handlers_running")!;
    while (handled().samples[0]!.value === 0) await pool.advance(0.1);
    pool.pause(1, ms);
    await pool.until(Promise.all(hits));
    await pool.advance("1s");
    expect([await pool.until(hit(0)), tooHigh]).toEqual([[servers.length + 1], []]);
  }
});

test.each([100, 270, 400])("owners wait for a silent new member, while a hit comes each %i ms", async (ms) => {
  const { pool, hit, tooHigh, prefix } = await setUp((pool) => pool.pause(3, 1200));
  const hits = [];
  await pool.advance(50);
  for (let i = 0; i < 12; i++) {
    hits.push(hit(0));
    await pool.advance(ms);
  }
  await pool.until(Promise.all(hits));
  // The silent member never gets some hits of its own keys, and a merge by the maximum can lose these.
  const received = keys.filter((key) => pool.nodes[0]!.owner(prefix + key)!.name !== pool.nodes[3]!.name);
  expect([await pool.until(hit(0, received)), tooHigh]).toEqual([[13], []]);
});

test.each([100, 2500, 3200])(
  "a new owner with a long `timeoutMs` asks a paused former owner after %i ms",
  async (ms) => {
    const longTimeout = { timeoutMs: 30_000 };
    const pool = await createTestPool(2);
    onTestFinished(() => pool.close());
    const [first] = pool.nodes.map((node) => storeOf(node, 900_000, longTimeout));
    await pool.advance("40s");
    await pool.until(Promise.all(keys.map((key) => first!.increment(key))));

    const newcomer = await pool.add({}, { wait: false });
    await pool.until(newcomer.ready());
    const store = storeOf(newcomer, 900_000, longTimeout);
    pool.pause(0, 3500);
    await pool.advance(ms);
    const counts = await pool.until(Promise.all(keys.map((key) => store.increment(key))));
    expect(counts.map(({ totalHits }) => totalHits)).toEqual(keys.map(() => 2));
  },
);
