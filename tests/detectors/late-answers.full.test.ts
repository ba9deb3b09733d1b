/** Distance and full queues delay the answers of a healthy member. Such a member stays listed, and its link gets no further load. */
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

/** A pool whose first `remote` members are at another site. */
async function start(size: number, remote: number, options: TestNodeOptions = {}) {
  const pool = await createTestPool({ nodes: new Array(size).fill(options) });
  onTestFinished(() => pool.close());
  const { world } = pool as MemoryPool;
  for (const node of world.nodes.slice(0, remote)) node.zone = 1;
  const failed: string[] = [];
  for (const node of pool.nodes) node.on("member-failed", ({ name }) => failed.push(name));
  /** Only the packets from the remote site wait in the queue. */
  const setUplink = (delayMs: number, queueMs = 0) => {
    const medianMs = [
      [0.3, delayMs],
      [delayMs + queueMs, 0.3],
    ];
    world.network.set({ latency: { kind: "zones", sigma: 0.001, medianMs } });
  };
  return { pool, world, failed, setUplink };
}

test("an uplink with a queue of 2.6 s causes few further push/pulls", async () => {
  const { pool, setUplink } = await start(6, 2);
  const exchanges = () =>
    pool.nodes
      .flatMap((node) => node.metrics().find(({ name }) => name === "hearsay_push_pulls_total")!.samples)
      .reduce((sum, { value }) => sum + value, 0);
  await pool.advance("10s");
  setUplink(30, 2600);
  await pool.advance("20s");
  const before = exchanges();
  await pool.advance("120s");
  const periodic = 6 * (120 / 30);
  expect(exchanges() - before).toBeLessThanOrEqual(1.5 * periodic);
});

test("with `hostGraceMs`, a queue that grows to 1 s fails no member", async () => {
  const { pool, failed, setUplink } = await start(4, 1, { hostGraceMs: 500 });
  for (let upload = 0; upload < 4; upload++) {
    setUplink(15);
    await pool.advance(6060);
    for (let queueMs = 0; queueMs <= 1000; queueMs += 25) {
      setUplink(15, queueMs);
      await pool.advance(25);
    }
    await pool.advance(1500);
  }
  expect(failed).toEqual([]);
});

test.each([300, 600])("a member at a round trip of %i ms survives resets, but not its crash", async (ms) => {
  const { pool, world, failed, setUplink } = await start(4, 0);
  setUplink(ms / 2);
  const distant = await pool.add();
  const place = world.nodes.at(-1)!;
  place.zone = 1;
  await pool.advance("15s");
  world.resetStreams(place, "into");
  await pool.advance("2s");
  pool.heal();
  await pool.advance("15s");
  expect(failed).toEqual([]);
  pool.crash(4);
  await pool.advance(3 * ms + 100);
  expect(failed).toEqual(new Array(4).fill(distant.name));
});

test("a slow member does not count as distant: its crash is known within 0.5 s", async () => {
  const { pool, failed } = await start(2, 0);
  await pool.advance("5s");
  pool.setTurn(1, 800);
  await pool.advance("20s");
  pool.crash(1);
  await pool.advance(500);
  expect(failed).toEqual(["node-1"]);
});
