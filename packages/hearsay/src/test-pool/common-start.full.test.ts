/** Members of a large pool that start together become ready with few messages, and never without the pool's data. */
import { expect, test } from "vitest";
import type { HearsayNode } from "../index.ts";
import { MemoryPool } from "./test-pool.ts";

/** `POOL_SEED` selects another history. */
const seed = Number(process.env.POOL_SEED ?? 1);
const size = 14;
const codes = (node: HearsayNode) => node.health().reasons.map(({ code }) => code);

async function largePool(count = size) {
  const pool = new MemoryPool(seed, undefined, true, 4);
  await pool.start(new Array(count).fill({}));
  return pool;
}

test("a joiner of a pool without data is ready after one answer of its seed", async () => {
  await using pool = await largePool();
  await pool.advance("10s");
  for (let i = 3; i < size; i++) pool.pause(i, 100);
  const node = await pool.add({}, { wait: false });
  await pool.until(node.ready(), 20);
  expect(codes(node)).toEqual([]);
});

test.each<[string, (node: HearsayNode) => unknown, (node: HearsayNode, writer: string) => boolean]>([
  ["a shared key", (node) => node.shared.set("key", 1), (node) => node.shared.get("key") === 1],
  ["a counter", (node) => node.counter("hits").add(1), (node) => node.counter("hits").value() === 1n],
  ["a member's key", (node) => node.state.set("key", 1), (node, writer) => node.state.of(writer).get("key") === 1],
])("a joiner is ready only with the data, if that is just %s", async (_, write, has) => {
  await using pool = await largePool();
  const writer = pool.nodes.at(-1)!;
  await write(writer);
  await pool.advance("5s");
  const node = await pool.add({}, { wait: false });
  await pool.until(() => node.health().ready);
  expect([has(node, writer.name), codes(node)]).toEqual([true, []]);
});

test.each([0, 300])("members with turns of %i ms, of which none is ready, never report not-synced", async (turnMs) => {
  await using pool = await largePool(24);
  for (const index of pool.nodes.keys()) {
    pool.crash(index);
    pool.setTurn(index, turnMs);
  }
  await Promise.all(pool.nodes.map((_, index) => pool.restart(index, { wait: false })));
  const seen = new Set<string>();
  for (let step = 0; step < 80; step++) {
    for (const code of pool.nodes.flatMap(codes)) seen.add(code);
    await pool.advance(250);
  }
  expect([seen.has("syncing"), seen.has("not-synced")]).toEqual([true, false]);
  expect(pool.nodes.filter((node) => !node.health().ready)).toEqual([]);
});

test("members that start together list each other within a second", async () => {
  await using pool = await largePool(1);
  await Promise.all(Array.from({ length: 39 }, () => pool.add({}, { wait: false })));
  await pool.advance("1s");
  expect(new Set(pool.nodes.map((node) => node.stats().alive))).toEqual(new Set([40]));
});

/** Collects the names of the members that any present node suspects. */
function suspectsOf(pool: MemoryPool) {
  const suspects = new Set<string>();
  for (const node of pool.nodes) node.on("member-suspect", ({ name }) => suspects.add(name));
  return suspects;
}

/** Collects the names of the members that any present node declares failed. */
function failuresOf(pool: MemoryPool) {
  const failed = new Set<string>();
  for (const node of pool.nodes) node.on("member-failed", ({ name }) => failed.add(name));
  return failed;
}

test.each([
  { kind: "crowd", maxSmallPool: 4 },
  { kind: "moderate pool", maxSmallPool: 8 },
])("late joiners of a $kind fail no slower member, and later detect a frozen one", async ({ maxSmallPool }) => {
  await using pool = new MemoryPool(seed, undefined, true, maxSmallPool);
  await pool.start(new Array(40).fill({}));
  for (const index of pool.nodes.keys()) {
    pool.crash(index);
    pool.setTurn(index, 300);
  }
  await Promise.all(pool.nodes.map((_, index) => pool.restart(index, { wait: false })));
  const failed = failuresOf(pool);
  for (let index = 30; index < 40; index++) pool.setTurn(index, 5000);
  await pool.advance("40s");
  await pool.until(() => pool.nodes.every((node) => node.stats().alive === 40), 30_000);
  expect([...failed]).toEqual([]);
  pool.pause(39, 200_000);
  const { name } = pool.nodes[39]!;
  await pool.until(() => pool.nodes[0]!.member(name)?.status === "failed", 90_000);
});

test("busy members of a moderate pool list a scale-out within seconds", async () => {
  await using pool = new MemoryPool(seed, undefined, true, 8);
  await pool.start(new Array(12).fill({}));
  for (const index of pool.nodes.keys()) pool.setTurn(index, 100);
  await pool.advance("40s");
  await Promise.all(Array.from({ length: 10 }, () => pool.add({}, { wait: false })));
  await pool.advance("5s");
  expect(new Set(pool.nodes.map((node) => node.stats().alive))).toEqual(new Set([22]));
});

test.each([
  { from: 1, to: 36, stallMs: 300, maxSmallPool: 8 },
  { from: 1, to: 36, stallMs: 1500, maxSmallPool: 8 },
  { from: 20, to: 36, stallMs: 1500, maxSmallPool: 8 },
  { from: 1, to: 24, stallMs: 300, maxSmallPool: 32 },
  { from: 12, to: 24, stallMs: 1500, maxSmallPool: 32 },
])(
  "a pool that grows from $from to $to members, with stalls of $stallMs ms, soon detects a lost machine",
  async ({ from, to, stallMs, maxSmallPool }) => {
    await using pool = new MemoryPool(seed, undefined, true, maxSmallPool);
    await pool.start(new Array(from).fill({}));
    await pool.advance("30s");
    await Promise.all(Array.from({ length: to - from }, () => pool.add({}, { wait: false })));
    const suspects = suspectsOf(pool);
    for (let stall = 0; stall < 3; stall++) {
      for (const index of pool.nodes.keys()) pool.pause(index, stallMs);
      await pool.advance(stallMs + 300);
    }
    pool.pause(to - 1, 200_000);
    const { name } = pool.nodes.at(-1)!;
    const isKnown = () => pool.nodes.slice(0, -1).every((node) => node.member(name)?.status === "failed");
    await pool.until(isKnown, 16_000);
    expect([...suspects]).toEqual([name]);
  },
);

test("late members of a moderate pool fail no slower member during a deploy", async () => {
  await using pool = new MemoryPool(seed, undefined, true, 8);
  await pool.start(new Array(36).fill({}));
  await pool.advance("35s");
  for (const index of pool.nodes.keys()) pool.setTurn(index, 500);
  await pool.advance("5s");
  const failed = failuresOf(pool);
  await pool.add({}, { wait: false });
  pool.setTurn(36, 500);
  await pool.advance("2s");
  for (let index = 27; index < 36; index++) pool.pause(index, 6000);
  await pool.advance("10s");
  expect([...failed]).toEqual([]);
  pool.pause(35, 200_000);
  await pool.until(() => pool.nodes[0]!.member(pool.nodes[35]!.name)?.status === "failed", 30_000);
});

test("a joiner that has caught up does not suspect the seed that kept it waiting", async () => {
  await using pool = new MemoryPool(seed, undefined, true);
  await pool.start(new Array(16).fill({}));
  for (const index of [0, 1, 2]) pool.pause(index, 600);
  const joiner = await pool.add({}, { wait: false });
  await pool.until(() => joiner.stats().alive === 17);
  for (let stall = 0; stall < 2; stall++) {
    pool.pause(16, 1500);
    await pool.advance(1600);
  }
  const suspects = suspectsOf(pool);
  // All others share the seed's load, so that only the joiner could accuse.
  for (let index = 0; index < 16; index++) pool.pause(index, 20_000);
  await pool.advance("12s");
  expect([...suspects]).toEqual([]);
});
