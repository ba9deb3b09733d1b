/** A pool's only seed restarts, and knows no other member. It waits for its pool, which looks for it. Time is virtual. */

import { LocalPort } from "@hearsay/node/port/local-port";
import { endpointOf } from "@hearsay/sim/pools/pool";
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import type { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";

type Ending = "leave" | "crash" | "power cut";

const ALIAS = "10.9.0.1";
const messages = (node: HearsayNode) => node.health().reasons.map(({ message }) => message);

/** Gives the following nodes these seeds, and other settings. The test pool refuses the option, and would name several running members. */
function useSeeds(seeds: string[], others: { name?: string } = {}) {
  vi.restoreAllMocks();
  const { open } = LocalPort;
  vi.spyOn(LocalPort, "open").mockImplementation((features, settings, ...rest) =>
    open(features, Object.assign(settings, { seeds, ...others }), ...rest),
  );
  onTestFinished(() => void vi.restoreAllMocks());
}

/** A pool with the key "mode". All later nodes have node 0 as their only seed, which `ALIAS` leads to as well. */
async function poolWithSeed(size: number, seed?: string) {
  const pool = await createTestPool(1);
  onTestFinished(() => pool.close());
  const { world } = pool as MemoryPool;
  const find = world.find.bind(world);
  world.find = (endpoint) => (endpoint.address === ALIAS ? world.nodes[0] : find(endpoint));
  useSeeds([seed ?? pool.nodes[0]!.address]);
  await pool.until(pool.nodes[0]!.shared.set("mode", "maintenance"));
  for (let i = 1; i < size; i++) await pool.add({}, { wait: false });
  await pool.advance("5s");
  return pool;
}

async function stopSeed(pool: TestPool, ending: Ending) {
  if (ending === "leave") await pool.until(pool.nodes[0]!.leave());
  else pool.crash(0, { powerCut: ending === "power cut" });
}

const modeWhenReady = (node: HearsayNode) => node.ready().then(() => node.shared.get("mode"));

test.each<[number, Ending, number]>([
  [2, "leave", 0],
  [2, "leave", 40_000],
  [3, "leave", 0],
  [3, "leave", 200_000],
  [32, "leave", 2000],
  [60, "leave", 0],
  [60, "crash", 20_000],
  [3, "crash", 0],
  [3, "crash", 40_000],
  [3, "power cut", 1000],
  [3, "power cut", 45_000],
])("the seed of %i members is ready with their data, after a %s and %i ms", async (size, ending, downMs) => {
  const pool = await poolWithSeed(size);
  await stopSeed(pool, ending);
  await pool.advance(downMs);
  const seed = await pool.restart(0, { wait: false });
  expect(await pool.until(modeWhenReady(seed), "5s")).toBe("maintenance");
  await pool.advance("3s");
  expect(pool.nodes.map((node) => node.alive().length)).toEqual(Array(size).fill(size - 1));
});

test.each([2, 3, 10, 40])(
  "the seed of %i members returns under a new name before its loss is detected",
  async (size) => {
    const pool = await poolWithSeed(size);
    await stopSeed(pool, "power cut");
    await pool.advance("1s");
    useSeeds([pool.nodes[0]!.address], { name: "new-container" });
    expect(await pool.until(modeWhenReady(await pool.restart(0)))).toBe("maintenance");
  },
);

test.each([
  ["one seed", 1],
  ["only seeds", 5],
])("members that start together agree on the owners when they are ready (%s)", async (_, count) => {
  await using pool = await createTestPool(5);
  useSeeds(pool.nodes.slice(0, count).map(({ address }) => address));
  for (const index of pool.nodes.keys()) pool.crash(index);
  for (const index of pool.nodes.keys()) pool.setLink(index, { delayMs: 5 });
  const owners: Promise<number>[] = [];
  for (const index of pool.nodes.keys()) {
    const node = await pool.restart(index, { wait: false });
    owners.push(node.ready().then(() => node.owners("key", 5).length));
    await pool.advance("70ms");
  }
  expect(await pool.until(Promise.all(owners))).toEqual([5, 5, 5, 5, 5]);
});

test("the answer of a seed that is still leaving does not end the search for it", async () => {
  const pool = await poolWithSeed(2);
  for (const downMs of [40_000, 45_000, 50_000]) {
    const left = pool.nodes[0]!.leave();
    await pool.until(() => pool.nodes[1]!.members().some(({ status }) => status === "left"));
    pool.pause(0, "1200ms");
    await pool.until(left);
    await pool.advance(downMs);
    expect(await pool.until(modeWhenReady(await pool.restart(0, { wait: false })))).toBe("maintenance");
  }
});

test("a seed that reaches itself through an alias waits, too", async () => {
  const pool = await poolWithSeed(3, ALIAS);
  await stopSeed(pool, "leave");
  expect(await pool.until(modeWhenReady(await pool.restart(0, { wait: false })))).toBe("maintenance");
});

test("a newcomer that meets the seed before its pool does begins no new pool with it", async () => {
  const pool = await poolWithSeed(3);
  await stopSeed(pool, "leave");
  for (const index of [1, 2]) pool.pause(index, "2500ms");
  const nodes = [await pool.restart(0, { wait: false }), await pool.add({}, { wait: false })];
  expect(await pool.until(Promise.all(nodes.map(modeWhenReady)))).toEqual(["maintenance", "maintenance"]);
});

test("a seed that wakes from a pause gives its pool time to find it", async () => {
  const pool = await poolWithSeed(3);
  await stopSeed(pool, "leave");
  const mode = modeWhenReady(await pool.restart(0, { wait: false }));
  pool.pause(0, "20s");
  for (const index of [1, 2]) pool.pause(index, "21s");
  expect(await pool.until(mode)).toBe("maintenance");
});

test("a seed without a pool says what it waits for, and begins a new pool after 4 s", async () => {
  const pool = await poolWithSeed(1);
  await stopSeed(pool, "leave");
  const seed = await pool.restart(0, { wait: false });
  await pool.advance("3900ms");
  expect(messages(seed)).toEqual([expect.stringContaining("before it begins a new one")]);
  await pool.advance("200ms");
  expect(seed.health()).toMatchObject({ ready: true, reasons: [] });
});

test("seeds that keep starting do not prolong the wait of the first one", async () => {
  await using pool = await createTestPool(4);
  useSeeds(pool.nodes.map(({ address }) => address));
  for (const index of pool.nodes.keys()) pool.crash(index);
  for (const index of pool.nodes.keys()) {
    await pool.restart(index, { wait: false });
    await pool.advance("1500ms");
  }
  expect(pool.nodes.map((node) => node.health().ready)).toEqual([true, true, true, true]);
});

test("a seed whose other seed is down names the remedy", async () => {
  await using pool = await createTestPool(2);
  useSeeds(pool.nodes.map(({ address }) => address));
  for (const index of pool.nodes.keys()) pool.crash(index);
  const warnings: string[] = [];
  const warn = (_: object, text: string) => void warnings.push(text);
  const stranger = await pool.add();
  expect(messages(stranger)).toEqual([expect.not.stringContaining("this node is a seed")]);
  pool.crash(2);

  useSeeds([pool.nodes[0]!.address, endpointOf(3).address]);
  const node = await pool.add({ logger: { trace() {}, debug() {}, info() {}, warn, error: warn } });
  await pool.advance("30s");
  const remedy = expect.stringMatching(/start one of them.*remove them from the seeds, or set readyAlone/);
  expect(messages(node)).toEqual([remedy]);
  expect(warnings).toContainEqual(remedy);
});
