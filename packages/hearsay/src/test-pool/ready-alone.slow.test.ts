/** The option `readyAlone`: which answers of the other seeds let a node become ready without them. */
import { formatEndpoint } from "@hearsay/core";
import { reconfigure } from "@hearsay/node/reconfigure";
import { endpointOf } from "@hearsay/sim/pools/pool";
import { expect, onTestFinished, test } from "vitest";
import { createTestPool } from "./test-pool.ts";

type Seed = "refuses" | "is silent" | "has another key";
const keys = [Buffer.alloc(32, 1)];

async function start(others: readonly Seed[], { readyAlone = true, isOwnSeed = true } = {}) {
  const theirKeys = others.includes("has another key") ? [Buffer.alloc(32, 2)] : keys;
  const pool = await createTestPool({ nodes: others.map(() => ({ keys: theirKeys })) });
  onTestFinished(() => pool.close());
  for (const [i, seed] of others.entries())
    if (seed !== "has another key") pool.crash(i, { powerCut: seed === "is silent" });
  const warnings: string[] = [];
  const warn = (fields: object, text: string) => {
    if ("condition" in fields && fields.condition === "ready-alone") warnings.push(text);
  };
  const options = { keys, readyAlone, logger: { trace() {}, debug() {}, info() {}, warn, error: warn } };
  const node = await pool.add(options);
  const setSeeds = (indexes: number[]) =>
    reconfigure(node, { ...options, seeds: indexes.map((i) => formatEndpoint(endpointOf(i))) });
  if (isOwnSeed) await setSeeds([...pool.nodes.keys()]);
  const health = () => [node.health().ready, ...node.health().reasons.map(({ code }) => code)];
  return { pool, node, health, warnings, setSeeds };
}

test.each<Seed[]>([["refuses"], ["refuses", "refuses", "refuses"], ["is silent"]])(
  "ready after 30 s, with a warning until a member appears: a seed %s (%#)",
  async (...others) => {
    const { pool, health, warnings } = await start(others);
    await pool.advance("29s");
    expect(health()).toEqual([false, "joining"]);
    await pool.advance("21s");
    expect(health()).toEqual([true, "ready-alone"]);
    await pool.advance("2m");
    await pool.restart(0);
    await pool.advance("15s");
    // Of three seeds, two are still unreached, and the pool has two hosts.
    const remaining = others.length === 3 ? ["seeds-unreached"] : [];
    expect([health(), warnings.length]).toEqual([[true, ...remaining], 1]);
  },
);

test.each<[Seed[], object]>([
  [["has another key"], {}],
  [["refuses", "has another key"], {}],
  [["is silent", "is silent"], {}],
  [["refuses", "is silent"], {}],
  [["refuses"], { isOwnSeed: false }],
  [["refuses"], { readyAlone: false }],
])("not ready: %j %j", async (others, options) => {
  const { pool, health, warnings } = await start(others, options);
  await pool.advance("3m");
  expect([health(), warnings]).toEqual([[false, "joining"], []]);
});

test("a seed that starts within the wait causes no warning", async () => {
  const { pool, health, warnings } = await start(["refuses", "refuses"]);
  await pool.advance("20s");
  await pool.restart(0);
  await pool.advance("2m");
  expect([health(), warnings]).toEqual([[true], []]);
});

test("a pause of the node does not count as silence of the seed", async () => {
  const { pool, health } = await start(["is silent"]);
  await pool.advance("15s");
  pool.pause(1, "40s");
  await pool.advance("46s");
  expect(health()[0]).toBe(false);
});

test.each([
  ["has given up", [0, 1]],
  ["was its only seed", [1]],
])("a node that %s stays ready, and a new node with another key is not ready", async (_, seeds) => {
  const { pool, node, setSeeds } = await start(["refuses"]);
  await setSeeds(seeds);
  await pool.until(node.ready());
  const wrong = await pool.add({ keys: [Buffer.alloc(32, 3)], readyAlone: true });
  await setSeeds([1, 2]);
  await pool.advance("2m");
  expect([node.health().ready, wrong.health().ready]).toEqual([true, false]);
});
