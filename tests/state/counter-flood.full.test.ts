/** Rare changes of counters leave at once, and frequent ones wait for anti-entropy. */
import { createTestPool, type TestNodeOptions, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

async function startPool(size: number, optionsOf: (i: number) => TestNodeOptions = () => ({})): Promise<TestPool> {
  const pool = await createTestPool({ nodes: Array.from({ length: size }, (_, i) => optionsOf(i)) });
  onTestFinished(() => pool.close());
  await pool.advance("20s");
  return pool;
}

const totalsOf = (pool: TestPool, scope: "zone" | "all" = "zone") =>
  new Set(pool.nodes.map((node) => node.counter("orders", { scope }).value()));

test.each<[string, "zone" | "all", (i: number) => TestNodeOptions]>([
  ["in one pool", "zone", () => ({})],
  ["with signed claims", "zone", () => ({ signedClaims: "enforce" })],
  ["across zones", "all", (i) => ({ tags: { zone: `zone-${i % 2}` }, levels: {} })],
])("a lone addition and a lone deletion reach twelve members within 40 ms, %s", async (_, scope, optionsOf) => {
  const pool = await startPool(12, optionsOf);
  const counters = pool.nodes.map((node) => node.counter("orders", { scope }));
  for (const counter of counters) await counter.add();
  await pool.advance("15s");
  for (const [i, counter] of counters.entries()) {
    await counter.add();
    await pool.advance(40);
    expect(totalsOf(pool, scope)).toEqual(new Set([BigInt(13 + i)]));
    await pool.advance("1s");
  }
  await counters[5]!.delete();
  await pool.advance(40);
  expect(totalsOf(pool, scope)).toEqual(new Set([0n]));
});

test("an addition is not sent in the turn of its call, whose end writes the log", async () => {
  const pool = await startPool(3);
  const node = pool.nodes[0]!;
  const { packetsSent } = node.stats();
  await node.counter("orders").add();
  expect(node.stats().packetsSent).toBe(packetsSent);
});

test.each([1, 8])("busy counters of %i members are not flooded, and a later lone addition is", async (writers) => {
  const pool = await startPool(8);
  const sent = () => pool.nodes.reduce((sum, node) => sum + node.stats().packetsSent, 0);
  const addForTenSeconds = async () => {
    for (let i = 0; i < 1000; i++) {
      await pool.nodes[i % writers]!.counter("orders").add();
      await pool.advance(10);
    }
  };
  await addForTenSeconds();
  const before = sent();
  await addForTenSeconds();
  // A flood would cost each member about 300 packets a second.
  expect((sent() - before) / 8 / 10).toBeLessThan(50);
  await pool.advance("10s");
  await pool.nodes[3]!.counter("orders").add();
  await pool.advance(40);
  expect(totalsOf(pool)).toEqual(new Set([2001n]));
});
