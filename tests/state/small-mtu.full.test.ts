/** Keys and counters on networks that lose large packets, or all of them. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";

const connectionsOf = (node: HearsayNode) =>
  node.metrics().find(({ name }) => name === "hearsay_connections")!.samples[0]!.value;

/** Text that cannot be compressed much. */
const noise = (length: number, seed: number) =>
  Array.from({ length }, (_, i) => String.fromCharCode(33 + (((i + seed) ** 3 % 8191) % 90))).join("");

test("keys of up to a packet need no connection and no repair with an MTU of 1,280", async () => {
  const pool = await createTestPool(5);
  for (const index of pool.nodes.keys()) pool.setLink(index, { mtu: 1280 });
  await pool.advance("6s");
  for (const size of [10, 600, 1000]) {
    await pool.nodes[0]!.shared.set("key", noise(size, 0));
    await pool.advance(50);
    expect(pool.nodes.map((node) => node.shared.get("key"))).toEqual(Array(5).fill(noise(size, 0)));
    await pool.advance("1s");
  }
  expect(pool.nodes.map(connectionsOf)).toEqual([0, 0, 0, 0, 0]);
});

test.each([
  ["an MTU of 1,280", { mtu: 1280 }, [0, 1, 2, 3, 4]],
  ["one member without UDP", { blocksUdp: true }, [2]],
  ["TCP only", { blocksUdp: true }, [0, 1, 2, 3, 4]],
])("keys and counters reach every member with %s", async (_, link, affected) => {
  const pool = await createTestPool(5);
  for (const index of affected) pool.setLink(index, link);
  await pool.advance("6s");
  const sizes = [10, 600, 1100, 1180, 1250, 1330, 5000];
  for (const [i, node] of pool.nodes.entries()) {
    for (const size of sizes) await node.shared.set(`${i} ${size}`, noise(size, i));
    for (let k = 0; k < 100; k++) await node.counter(`counter number ${k}`).add(1);
  }
  const isComplete = (node: HearsayNode) =>
    pool.nodes.every((_, i) => sizes.every((size) => node.shared.get(`${i} ${size}`) === noise(size, i))) &&
    Array.from({ length: 100 }, (_, k) => node.counter(`counter number ${k}`).value()).every((value) => value === 5n);
  await pool.advance("8s");
  expect(pool.nodes.map(isComplete)).toEqual([true, true, true, true, true]);
  // A burst opens connections on any network.
  expect(pool.nodes.some((node) => connectionsOf(node) > 0)).toBe(true);

  pool.heal();
  await pool.advance("150s");
  expect(pool.nodes.map(connectionsOf)).toEqual([0, 0, 0, 0, 0]);
});
