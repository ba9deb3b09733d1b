/** Joiners that fetch at the same time do not mistake each other's partial data for the data of their pool. Time is virtual. */
import type { HearsayNode } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { valueFor } from "../node-swarm/checker.ts";

const KEYS = 100;

/** A pool of one member, whose keys take seconds to fetch. */
async function slowHolder() {
  const pool = await createTestPool({ nodes: 1 });
  for (let i = 0; i < KEYS; i++) await pool.nodes[0]!.shared.set(`key/${i}`, valueFor(i, 3000));
  await pool.advance("3s");
  pool.setLink(0, { bytesPerSecond: 125_000 });
  return pool;
}

/** A pool whose members have all crashed, with one key in their state files. */
async function crashedPool(size: number) {
  const pool = await createTestPool({ disk: "memory", nodes: Array(size).fill({ stateFile: "/data/state" }) });
  await pool.nodes[0]!.shared.set("key", 1);
  await pool.advance("1s");
  await pool.until(Promise.all(pool.nodes.map((node) => node.saveState())));
  for (const i of pool.nodes.keys()) {
    pool.crash(i);
    pool.setLink(i, { delayMs: 20 });
  }
  return pool;
}

/** Resolves at the node's readiness, to its number of keys or to its warning. */
async function atReady(node: HearsayNode): Promise<number | string> {
  await node.ready();
  return node.health().reasons.find(({ code }) => code === "not-synced")?.code ?? node.shared.count();
}

test.each([
  { joiners: 2, earlierLeavers: 0 },
  { joiners: 3, earlierLeavers: 0 },
  { joiners: 3, earlierLeavers: 1 },
])("all joiners get the keys that the last holder hands to one of them: %o", async ({ joiners, earlierLeavers }) => {
  await using pool = await slowHolder();
  const starts = [atReady(await pool.add({}, { wait: false }))];
  const leaves = [pool.nodes[0]!.leave({ timeoutMs: 20_000 })];
  while (starts.length < joiners) starts.push(atReady(await pool.add({}, { wait: false })));
  for (let i = 0; i < earlierLeavers; i++) leaves.push((await pool.add({}, { wait: false })).leave());
  // Anti-entropy must not deliver the keys in time by itself.
  for (let i = 2; i <= joiners; i++) pool.setLink(i, { bytesPerSecond: 60_000 });
  expect(await pool.until(Promise.all(starts))).toEqual(Array(joiners).fill(KEYS));
  await pool.until(Promise.all(leaves));
});

test("short-lived members do not keep a pool from its cold start", async () => {
  await using pool = await crashedPool(6);
  const nodes = await Promise.all(pool.nodes.map((_, i) => pool.restart(i, { wait: false })));
  const counts: unknown[] = [];
  for (const node of nodes) void atReady(node).then((count) => counts.push(count));
  for (const end = pool.now() + 10_000; counts.length < nodes.length && pool.now() < end; await pool.advance(300))
    (await pool.add({}, { wait: false })).leave().catch(() => {});
  expect(counts).toEqual(nodes.map(() => 1));
});

test.each([3, 5])("a member that crashes in the cold start of %i members causes no warning", async (size) => {
  await using pool = await crashedPool(size);
  const beganAt = pool.now();
  const starts = [atReady(await pool.restart(0, { wait: false }))];
  await pool.restart(1, { wait: false });
  pool.crash(1);
  for (let i = 2; i < size; i++) starts.push(atReady(await pool.restart(i, { wait: false })));
  expect(await pool.until(Promise.all(starts))).toEqual(starts.map(() => 1));
  expect(pool.now() - beganAt).toBeLessThan(10_000);
});
