/** Membership news in a large pool: few copies reach every member, and digests repair a loss. */

import { expect, test } from "vitest";
import type { TestNodeOptions } from "../../packages/hearsay/src/test-pool/api.ts";
import { MemoryPool } from "../../packages/hearsay/src/test-pool/test-pool.ts";
import { ExtendedPool } from "../facade.ts";

const SIZE = 20;
const padding = Array.from({ length: 90 }, (_, i) => (i * 7919).toString(36)).join("");

async function largePool(optionsOf: (index: number) => TestNodeOptions = () => ({})) {
  const pool = new MemoryPool(1, undefined, true, 8);
  await pool.start(Array.from({ length: SIZE }, (_, i) => optionsOf(i)));
  await pool.advance("20s");
  return pool;
}

const total = (pool: MemoryPool, key: "packetsSent" | "streamsSent") =>
  pool.nodes.reduce((sum, node) => sum + node.stats()[key], 0);

/** Changes a member's tags. Returns a function that lists the members without the change. */
function change(pool: MemoryPool, index: number) {
  const node = pool.nodes[index]!;
  const version = String(pool.now());
  node.setTags({ ...node.local().tags, version }).catch(() => {});
  return () => [...pool.nodes.keys()].filter((i) => pool.nodes[i]!.member(node.name)!.tags.version !== version);
}

test.each<[string, (index: number) => TestNodeOptions, number]>([
  ["one zone", () => ({}), 3],
  ["four zones", (i) => ({ tags: { zone: `zone-${i % 4}` } }), 3],
  ["a member without extensions", (i) => (i === 3 ? { state: false } : {}), 4],
])("each tag change reaches all members with few packets: %s", async (_, optionsOf, packets) => {
  await using pool = await largePool(optionsOf);
  const before = total(pool, "packetsSent");
  for (let i = 0; i < SIZE; i++) {
    const missing = change(pool, i);
    await pool.advance("1s");
    expect(missing()).toEqual([]);
  }
  const atRest = 2;
  expect((total(pool, "packetsSent") - before) / SIZE / SIZE - atRest).toBeLessThan(packets);
});

test("all members gossip if many lack the extensions", async () => {
  await using pool = await largePool((i) => (i % 2 === 1 ? { state: false } : {}));
  const missing = change(pool, 0);
  await pool.until(() => !missing().includes(2));
  expect(pool.nodes[2]!.stats().memberQueue).toBe(1);
});

test("a member that has missed a change gets it long before the periodic push/pull", async () => {
  await using pool = await largePool(() => ({ config: { pushPullIntervalMs: 3_600_000 } }));
  for (const victim of [5, 6, 7]) {
    // Probes pass, and the long claim does not.
    pool.world.network.filter = (_, to, bytes) => to.index !== victim || bytes < 300;
    pool.nodes[0]!.setTags({ padding, victim: `${victim}` }).catch(() => {});
    const seen = () => pool.nodes[victim]!.member(pool.nodes[0]!.name)!.tags.victim;
    await pool.advance(500);
    expect(seen()).not.toBe(`${victim}`);
    await pool.advance("4s");
    expect(seen()).toBe(`${victim}`);
  }
  await pool.advance("10s");
  const before = total(pool, "streamsSent");
  await pool.advance("20s");
  expect(total(pool, "streamsSent") - before).toBe(0);
});

test("a member that has missed a death learns of it, and does not revive the dead member", async () => {
  await using pool = await largePool(() => ({ config: { pushPullIntervalMs: 3_600_000 } }));
  const [{ name }, ...others] = [pool.nodes[0]!, ...pool.nodes.slice(1)];
  const informed = () => others.filter((node) => node.member(name)!.status === "failed").length;
  pool.world.network.filter = (_, to) => to.index !== 5;
  await pool.crash(0);
  await pool.advance("1500ms");
  expect(informed()).toBe(SIZE - 2);
  pool.world.network.filter = () => true;
  await pool.advance("15s");
  expect(informed()).toBe(SIZE - 1);
});

test("a whole zone that has missed a change gets it", async () => {
  await using pool = await largePool((i) => ({
    tags: { zone: `zone-${i % 2}` },
    config: { pushPullIntervalMs: 3_600_000 },
  }));
  pool.world.network.filter = (from, to, bytes) => from.index % 2 === to.index % 2 || bytes < 300;
  pool.nodes[0]!.setTags({ zone: "zone-0", padding }).catch(() => {});
  const informed = () => pool.nodes.filter((node) => node.member(pool.nodes[0]!.name)!.tags.padding).length;
  await pool.advance(500);
  expect(informed()).toBe(SIZE / 2);
  await pool.advance("15s");
  expect(informed()).toBe(SIZE);
});

test("the halves of a long partition find each other's members and changes", async () => {
  await using pool = await largePool();
  const all = [...pool.nodes.keys()];
  pool.partition(all.slice(0, SIZE / 2), all.slice(SIZE / 2));
  await pool.advance("3m");
  const changes = [change(pool, 0), change(pool, SIZE - 1)];
  pool.heal();
  await pool.until(() => pool.nodes.some((node) => node.stats().alive > SIZE / 2), "2m");
  await pool.advance("10s");
  expect(pool.nodes.map((node) => node.stats().alive)).toEqual(all.map(() => SIZE));
  expect(changes.flatMap((missing) => missing())).toEqual([]);
});

test("one join merges two large pools within seconds", () => {
  const pool = new ExtendedPool({ seed: 1, extensions: () => ({ isWhole: true }) });
  pool.addConverged(80);
  const [seed, ...others] = Array.from({ length: 40 }, () => pool.add());
  for (const node of others) pool.join(node, seed!);
  pool.world.run(8000);
  pool.join(others[0]!, pool.nodes[3]!);
  pool.world.run(6500);
  expect(new Set(pool.nodes.map(({ machine }) => machine.serf.swim.aliveCount))).toEqual(new Set([120]));
});

test("a member passes on a single unknown member of a long list", () => {
  const pool = new ExtendedPool({ seed: 1, extensions: () => ({ isWhole: true }) });
  pool.addConverged(40);
  const [seed, reader, joiner] = [pool.nodes[0]!, pool.nodes[1]!, pool.add()];
  // Only the seed's list names the joiner.
  pool.world.network.filter = (from) => from.index !== seed.index && from.index !== joiner.index;
  const listers = () => pool.nodes.filter(({ machine }) => machine.serf.swim.aliveCount === 41).length;
  pool.join(joiner, seed);
  pool.world.run(50);
  expect(listers()).toBe(2);
  pool.join(reader, seed);
  pool.world.run(300);
  expect(listers()).toBe(41);
});
