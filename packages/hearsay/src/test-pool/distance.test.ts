/** `setLink` with `delayMs`, and TCP's congestion window behind it. */
import { expect, onTestFinished, test } from "vitest";
import { createTestPool, type TestLink } from "./index.ts";

/** Two nodes with an open connection. `timeOf` measures a request: ms. */
async function pair(link: TestLink) {
  const pool = await createTestPool({ nodes: Array(2).fill({ profile: "wan", compression: false }) });
  onTestFinished(() => pool.close());
  pool.nodes[0]!.handle("put", () => true);
  async function timeOf(bytes: number): Promise<number> {
    const startedAt = pool.now();
    await pool.until(pool.nodes[1]!.request("node-0", "put", new Uint8Array(bytes), { timeoutMs: 50_000 }));
    return pool.now() - startedAt;
  }
  await timeOf(1);
  pool.setLink(1, link);
  return { pool, timeOf, roundTripsOf: async (bytes: number) => Math.round((await timeOf(bytes)) / 151) };
}

test("the delays of two nodes add up, and end with heal", async () => {
  const { pool, roundTripsOf } = await pair({ delayMs: 75 });
  expect(await roundTripsOf(1)).toBe(1);
  pool.setLink(0, { delayMs: 150 });
  expect(await roundTripsOf(1)).toBe(3);
  pool.heal();
  expect(await roundTripsOf(1)).toBe(0);
});

test("a connection begins in slow start, keeps its window while busy, and restarts after idle time", async () => {
  const { pool, roundTripsOf } = await pair({ delayMs: 75 });
  expect([await roundTripsOf(500_000), await roundTripsOf(400_000)]).toEqual([6, 1]);
  await pool.advance("3s");
  expect(await roundTripsOf(500_000)).toBe(6);
});

test("each short stream begins in slow start", async () => {
  const { pool } = await pair({ delayMs: 75 });
  const startedAt = pool.now();
  await pool.nodes[0]!.shared.set("key", new Uint8Array(60_000));
  await pool.until(() => pool.nodes[1]!.shared.count() === 1);
  // The offer, the handshake, and three windows.
  expect(pool.now() - startedAt).toBeGreaterThan(4.5 * 150);
});

test("loss shrinks the window of a distant node", async () => {
  const { roundTripsOf } = await pair({ delayMs: 75, loss: 0.03 });
  expect(await roundTripsOf(1_000_000)).toBeGreaterThan(30);
});

test("without a delay, TCP has neither loss nor slow start", async () => {
  const { timeOf } = await pair({ loss: 0.5 });
  expect(await timeOf(500_000)).toBeLessThan(6);
});

test.each([-1, Number.NaN, 60_001, "75ms"])("delayMs %s is refused", async (delayMs) => {
  await expect(pair({ delayMs: delayMs as number })).rejects.toThrow("link.delayMs");
});
