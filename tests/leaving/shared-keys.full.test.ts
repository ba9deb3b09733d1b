/** Shared keys that only the leaving member has, on a slow link and beside a member that has no space for them. */
import { createHash } from "node:crypto";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import { fullOnly } from "../tiers.ts";

/** Member 0 has just written the keys. Their values cannot be compressed. */
async function start(nodes: TestNodeOptions[], count: number, outputLength: number) {
  const pool = await createTestPool({ nodes });
  onTestFinished(() => pool.close());
  for (let i = 0; i < count; i++)
    void pool.nodes[0]!.shared.set(`key-${i}`, createHash("shake128", { outputLength }).update(`${i}`).digest());
  return pool;
}

test.each([...fullOnly([2, 300, 6000]), [3, 300, 6000], [2, 1500, 600]])(
  "among %i members, %i keys of %i bytes move for as long as they need",
  async (size, count, bytes) => {
    const pool = await start(Array(size).fill({}), count, bytes);
    pool.setLink(0, { bytesPerSecond: 150_000 });
    await pool.until(pool.nodes[0]!.leave());
    await pool.advance("10s");
    expect(pool.nodes[1]!.shared.entries().length).toBe(count);
  },
);

test("busy members move 3 MB at 1 MB/s within a deadline of 7.5 s", async () => {
  const pool = await start([{}, {}], 1000, 3000);
  pool.setLink(0, { bytesPerSecond: 1_000_000 });
  pool.setTurn(0, 50);
  pool.setTurn(1, 55);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 7500 }));
  expect(pool.nodes[1]!.shared.entries().length).toBe(1000);
});

test.each([1, 2])("the keys pass member %i, which refuses most of them", async (full) => {
  const nodes = [0, 1, 2].map((i) => (i === full ? { state: { maxSharedKeys: 4 } } : {}));
  const pool = await start(nodes, 40, 10);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 25_000 }), "15s");
  expect(pool.nodes[3 - full]!.shared.entries().length).toBe(40);
});

test("members that enforce claims and all leave do not wait for each other until the deadline", async () => {
  const pool = await start(Array(3).fill({ signedClaims: "enforce" }), 10, 10);
  await pool.advance("20s");
  await pool.until(Promise.all(pool.nodes.map((node) => node.leave({ timeoutMs: 25_000 }))), "10s");
});

test("a leave does not wait until its deadline for an only heir that refuses the keys", async () => {
  const pool = await start([{}, { state: { maxSharedKeys: 4 } }], 40, 10);
  await pool.until(pool.nodes[0]!.leave({ timeoutMs: 60_000 }), "15s");
});

test("a leave without data to hand over does not ping the whole pool", async () => {
  const pool = await start(Array(40).fill({}), 0, 0);
  await pool.advance("20s");
  const leaver = pool.nodes[20]!;
  const before = leaver.stats().packetsReceived;
  await pool.until(leaver.leave());
  expect(leaver.stats().packetsReceived - before).toBeLessThan(39);
});
