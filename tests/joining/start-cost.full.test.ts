/** The second claim of each start, which removes the entry `start`, adds little to the traffic of a large pool. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import type { ExtendedPool } from "../facade.ts";

const SIZE = 200;
/** The traffic with one claim for each start. */
const ONE_CLAIM = { packetsOfJoin: 1342, bytesOfCommonStart: 7_514_000 };

function sum(pool: TestPool, field: "packetsSent" | "bytesSent"): number {
  return pool.nodes.reduce((total, node) => total + node.stats()[field], 0);
}

const listsAll = ({ nodes }: TestPool) => nodes.every((node) => node.alive().length === nodes.length - 1);

test("a common start of 200 members, and a further join", async () => {
  await using pool = await createTestPool(1);
  await pool.nodes[0]!.shared.set("flag", 1);
  await Promise.all(Array.from({ length: SIZE - 1 }, () => pool.add()));
  await pool.advance("20s");
  expect(listsAll(pool)).toBe(true);
  expect(sum(pool, "bytesSent")).toBeLessThan(1.5 * ONE_CLAIM.bytesOfCommonStart);

  const packetsDuring = async (act?: () => unknown) => {
    const before = sum(pool, "packetsSent");
    await act?.();
    await pool.advance("15s");
    return sum(pool, "packetsSent") - before;
  };
  await pool.advance("20s");
  const idle = await packetsDuring();
  expect((await packetsDuring(() => pool.add())) - idle).toBeLessThan(1.3 * ONE_CLAIM.packetsOfJoin);
  expect(listsAll(pool)).toBe(true);
});

test("the seed of a large pool learns from each joiner itself that its start has ended", async () => {
  await using pool = await createTestPool(40);
  await pool.advance("10s");
  const { world } = pool as unknown as ExtendedPool;
  // In a rush of joins, the news of other members lags far behind.
  world.network.filter = (from, to) => to.index !== 0 || from.index >= 40;
  const joiners = await Promise.all(Array.from({ length: 5 }, () => pool.add()));
  await pool.advance(100);
  expect(pool.nodes[0]!.alive().map(({ name }) => name)).toEqual(
    expect.arrayContaining(joiners.map(({ name }) => name)),
  );
});
