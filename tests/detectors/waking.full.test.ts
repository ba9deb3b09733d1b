/** A machine that wakes from a suspension has an old member list, and revives no member with it. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

function aliveAt(node: HearsayNode): string[] {
  const listed = node.members().filter(({ status }) => status === "alive");
  return listed.map(({ name }) => name).sort();
}

test.each<["left" | "failed", number, TestNodeOptions]>([
  ["left", 14, {}],
  ["left", 35, {}],
  ["left", 120, {}],
  ["failed", 14, {}],
  ["failed", 35, {}],
  ["failed", 120, {}],
  ["failed", 120, { detector: "cut" }],
  ["left", 120, { signedClaims: "enforce" }],
])("members that have %s during a suspension of %i s join no old or new server (%j)", async (end, seconds, options) => {
  // After a short suspension, a few sleepers wait for their own suspicion: see "Verification of a death" in the README of `core`.
  const [seeds, maxLateSeeds] = end === "failed" && seconds < 15 ? [10, 3] : [2, 0];
  const lateSeeds: number[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const pool = await createTestPool({ nodes: new Array(5).fill(options), seed });
    onTestFinished(() => pool.close());
    await pool.advance("10s");
    const sleeper = pool.nodes[4]!;
    const wakesAt = pool.now() + seconds * 1000;
    pool.partition([4]);
    pool.pause(4, seconds * 1000);
    const servers = [pool.nodes[0]!, pool.nodes[3]!];
    for (const old of [1, 2]) {
      if (end === "left") await pool.until(pool.nodes[old]!.leave());
      pool.crash(old);
      await pool.advance("2s");
      servers.push(await pool.add(options));
    }
    await pool.advance(wakesAt - pool.now());
    const joined: string[] = [];
    for (const server of servers) server.on("member-join", ({ name }) => joined.push(name));
    pool.heal();
    await pool.advance("20s");
    const running = [sleeper, ...servers].map(({ name }) => name).sort();
    for (const server of servers) expect(aliveAt(server), server.name).toEqual(running);
    if (aliveAt(sleeper).length > running.length) {
      lateSeeds.push(seed);
      await pool.advance("20s");
    }
    expect(aliveAt(sleeper)).toEqual(running);
    expect(joined.filter((name) => name !== sleeper.name)).toEqual([]);
  }
  expect(lateSeeds.length, `late seeds: ${lateSeeds}`).toBeLessThanOrEqual(maxLateSeeds);
});

test("a pool that was suspended as a whole fails no member, and gives a joiner its whole list", async () => {
  const pool = await createTestPool(8);
  onTestFinished(() => pool.close());
  await pool.advance("10s");
  const accused: string[] = [];
  for (const [index, node] of pool.nodes.entries()) {
    node.on("member-suspect", ({ name }) => accused.push(name));
    pool.pause(index, "2m");
  }
  await pool.advance("119s");
  const joiner = await pool.add();
  await pool.until(() => joiner.members().length > 1);
  expect(joiner.members()).toHaveLength(9);
  await pool.advance("30s");
  expect(accused).toEqual([]);
});

test.each([1, 2])("packets that have waited for a paused process revive no member (seed %i)", async (seed) => {
  const pool = await createTestPool({ nodes: 5, seed });
  onTestFinished(() => pool.close());
  await pool.advance("10s");
  pool.pause(4, "60s");
  await pool.add();
  await pool.until(pool.nodes[3]!.setTags({ version: "2" }));
  await pool.advance("3s");
  pool.crash(3);
  pool.crash(5);
  await pool.advance("20s");
  const joined = new Set<string>();
  for (const node of pool.nodes.slice(0, 3)) node.on("member-join", ({ name }) => joined.add(name));
  await pool.advance("60s");
  expect([...joined]).toEqual(["node-4"]);
  expect(pool.nodes[4]!.alive().map(({ name }) => name)).toEqual(["node-0", "node-1", "node-2"]);
});

test.each([1, 2, 3])("an outage that ends in two steps fails no member in reach (seed %i)", async (seed) => {
  const pool = await createTestPool({ nodes: 8, seed });
  onTestFinished(() => pool.close());
  await pool.advance("10s");
  const failed: string[] = [];
  for (const node of pool.nodes) node.on("member-failed", ({ name }) => failed.push(name));
  const eachAlone = pool.nodes.map((_, index) => [index]);
  pool.partition(...eachAlone);
  await pool.advance("16s");
  pool.heal();
  pool.partition([0, 1], ...eachAlone.slice(2));
  await pool.advance("6s");
  // The two connected members may confirm each other's suspicions of the rest.
  expect(failed.splice(0).filter((name) => name === "node-0" || name === "node-1")).toEqual([]);
  pool.heal();
  await pool.advance("30s");
  expect(failed).toEqual([]);
  for (const node of pool.nodes) expect(node.alive()).toHaveLength(7);
});
