/** Members that are half reachable, with a cache, jobs and a ring, in whole nodes of the test pool. */
import type { World } from "@hearsay/sim/world/world";
import { type HearsayNode, rendezvous } from "hearsay";
import { schedule } from "hearsay/app";
import { createCache } from "hearsay/cache";
import { createTestPool } from "hearsay/testing";
import { expect, onTestFinished, test } from "vitest";

const keys = Array.from({ length: 40 }, (_, i) => `key-${i}`);
/** The first job belongs to node-3. */
const jobs = ["a", "b"];
const tags = { role: "web" };
const quiet = () => {};

/** The first `size` members are owners. Only the first member has users. `hasState` adds a cache, jobs and a hand-over. */
async function setUp(size = 4, { bystanders = 0, hasState = false, majority = false } = {}) {
  const conditions = new Set<string | undefined>();
  const warn = ({ condition }: { condition?: string }) => conditions.add(condition);
  const logger = { trace: quiet, debug: quiet, info: quiet, warn, error: quiet };
  const nodes = Array.from({ length: size + bystanders }, (_, i) => ({ logger, tags: i < size ? tags : {} }));
  const pool = await createTestPool({ nodes });
  onTestFinished(() => pool.close());
  const { world } = pool as unknown as { world: World<never, never> };
  const { streamDelay } = world.network;
  const runs: { job: string; on: string }[] = [];
  const open = (node: HearsayNode) => {
    node.handle("name", () => node.name);
    if (!hasState) return [];
    node.ring(tags).onRelease(quiet);
    for (const job of jobs) schedule(node, job, { everyMs: 5000 }, () => void runs.push({ job, on: node.name }));
    return [createCache(node, { name: "test", maxBytes: 1e6, majority })];
  };
  const caches = pool.nodes.slice(0, size).flatMap(open);
  const cache = caches[0]!;
  const ring = pool.nodes[0]!.ring(tags);
  const distinct = async (calls: Promise<unknown>[]) => [...new Set(await pool.until(Promise.all(calls)))].sort();
  await pool.advance("5s");
  return {
    pool,
    world,
    ring,
    runs,
    caches,
    conditions,
    add: async () => caches.push(...open(await pool.add({ logger, tags }))),
    owners: () => ring.owners("", 99).length,
    codes: (i: number) => pool.nodes[i]!.health().reasons.map(({ code }) => code),
    write: (value: string) => distinct(keys.map((key) => cache.set(key, value))),
    read: (i: number, some = keys) => distinct(some.map((key) => caches[i]!.get(key))),
    servers: () => distinct(keys.map((key) => ring.request(key, "name"))),
    async work(seconds: number, bytes = 1) {
      for (let second = 0; second < seconds; second++) {
        if (hasState) cache.set(`other-${second}`, 1).catch(quiet);
        for (const { name } of pool.nodes) pool.nodes[0]!.request(name, "name", new Uint8Array(bytes)).catch(quiet);
        await pool.advance("1s");
      }
    },
    /** Drops the TCP segments of at least `minBytes` between these members and all others. */
    dropTcp(inside: number[], minBytes = 0) {
      const { network } = world;
      const isInside = (place: unknown) => inside.some((i) => world.nodes[i] === place);
      const delay = network.streamDelay.bind(network);
      network.streamDelay = (from, to, bytes, now) =>
        isInside(from) !== isInside(to) && bytes >= minBytes ? Number.POSITIVE_INFINITY : delay(from, to, bytes, now);
    },
    resetTcp(i: number) {
      for (const way of ["into", "from"] as const) world.resetStreams(world.nodes[i]!, way);
    },
    closePort(i: number) {
      world.network.filter = (_, to) => to !== world.nodes[i];
      world.resetStreams(world.nodes[i]!, "into");
    },
    heal() {
      world.network.streamDelay = streamDelay;
      world.network.filter = undefined;
      pool.heal();
    },
  };
}

type Setup = Awaited<ReturnType<typeof setUp>>;
type Fault = (setup: Setup) => unknown;

/** A simulated connection has no MTU, so a reset stands for its stall. */
const loseLargePackets: Fault = ({ resetTcp, world, dropTcp }) => {
  resetTcp(3);
  world.heal();
  dropTcp([3], 1450);
};

const loseJumboFrames: Fault = async ({ dropTcp, work, heal }) => {
  await work(2);
  dropTcp([3]);
  await work(14);
  heal();
  dropTcp([3], 8950);
};

test.each<[string, number, Fault]>([
  ["whose TCP is dropped", 4, ({ dropTcp }) => dropTcp([3])],
  ["whose large packets are lost", 4, loseLargePackets],
  ["whose port is closed", 4, ({ closePort }) => closePort(3)],
  ["that joins with a closed port", 3, ({ add, closePort }) => add().then(() => closePort(3))],
])("a member %s steps out, costs only its share, and returns without stale entries", async (_, size, fault) => {
  const setup = await setUp(size, { hasState: true });
  const { pool, runs, codes, write, read, work, servers } = setup;
  const healthy = ["node-0", "node-1", "node-2"];
  const keysOfHealthy = keys.filter((key) => rendezvous(key, [...healthy, "node-3"])[0] !== "node-3");
  await write("old");
  await fault(setup);
  await work(70);
  expect(codes(3)).toContain("stepped-out");
  expect(await servers()).toEqual(healthy);
  expect(await read(1, keysOfHealthy)).toEqual(["old"]);

  await write("new");
  runs.length = 0;
  await work(20);
  expect(runs.map(({ job }) => job).sort()).toEqual(jobs.flatMap((job) => Array(4).fill(job)));
  expect(runs.map(({ on }) => on)).not.toContain("node-3");

  setup.heal();
  for (let second = 0; second < 40; second += 4) {
    expect([...(await read(0)), ...(await read(3))]).not.toContain("old");
    await pool.advance("4s");
  }
  expect([0, 1, 2, 3].flatMap(codes)).toEqual([]);
  expect(await servers()).toEqual([...healthy, "node-3"]);
  expect(await read(3, keysOfHealthy)).toEqual(["new"]);
});

test("with majority, a node that has stepped out and is then cut off confirms no write", async () => {
  const { pool, codes, work, dropTcp } = await setUp(3, { hasState: true, majority: true });
  const cache = createCache(pool.nodes[2]!, { name: "test", maxBytes: 1e6, majority: true });
  dropTcp([2]);
  await work(70);
  expect(codes(2)).toContain("stepped-out");
  await pool.until(pool.nodes[1]!.leave());
  await pool.advance("3s");
  pool.partition([2]);
  await pool.advance("40s");
  await expect(pool.until(cache.delete("key"))).rejects.toMatchObject({ code: "TIMED_OUT" });
});

test.each(["dropTcp", "closePort"])("a cache with majority follows an owner that steps out after %s", async (fault) => {
  const { pool, codes, write, read, work, dropTcp, closePort, heal } = await setUp(3, {
    hasState: true,
    majority: true,
  });
  await write("old");
  if (fault === "dropTcp") dropTcp([2]);
  else closePort(2);
  await work(90);
  expect(codes(2)).toContain("stepped-out");
  expect([0, 1, 2].flatMap(codes)).not.toContain("cache-minority");
  await write("new");
  expect(await read(1)).toEqual(["new"]);
  expect(await read(2)).not.toContain("old");
  heal();
  await pool.advance("60s");
  expect(await read(2)).not.toContain("old");
  await write("newer");
  expect([await read(2), [0, 1, 2].flatMap(codes)]).toEqual([["newer"], []]);
});

test("a write of a failed member outdates only its share when that member steps out", async () => {
  const { pool, caches, closePort, write, read, codes } = await setUp(4, { hasState: true });
  const share = keys.filter((key) => pool.nodes[0]!.owner(key)!.name === "node-3");
  const others = keys.filter((key) => !share.includes(key));
  await write("old");
  closePort(3);
  await pool.advance("3s");
  await write("old");
  await pool.until(caches[3]!.delete(share[0]!));
  await pool.advance("50s");
  expect(codes(3)).toContain("stepped-out");
  expect([await read(0, [share[0]!]), await read(0, others)]).toEqual([[undefined], ["old"]]);
});

test("two of five members step out, and return when the other owners have gone", async () => {
  const { pool, dropTcp, work, owners, codes } = await setUp(5);
  dropTcp([3, 4]);
  await work(80);
  expect(owners()).toBe(3);
  for (const i of [0, 1, 2]) await pool.until(pool.nodes[i]!.leave());
  await pool.advance("2s");
  expect(pool.nodes[3]!.ring(tags).owner("key")).toBeDefined();
  await pool.advance("25s");
  expect([3, 4].flatMap(codes)).not.toContain("stepped-out");
});

test("two of four members that each have no TCP step out", async () => {
  const { dropTcp, work, owners } = await setUp();
  dropTcp([2]);
  dropTcp([3]);
  for (let round = 0; round < 20 && owners() > 2; round++) await work(15);
  expect(owners()).toBe(2);
});

test("a worker that only has handlers steps out of a ring that is larger than its sample", async () => {
  await using pool = await createTestPool({ nodes: Array.from({ length: 66 }, () => ({ tags })) });
  const { world } = pool as unknown as { world: World<never, never> };
  const worker = await pool.add({
    tags,
    logger: { trace: quiet, debug: quiet, info: quiet, warn: quiet, error: quiet },
  });
  worker.handle("work", quiet);
  world.resetStreams(world.nodes.at(-1)!, "into");
  await pool.advance("20s");
  const caller = pool.nodes[0]!;
  expect([caller.member(worker.name)!.status, caller.ring(tags).owners("", 99).length]).toEqual(["alive", 66]);
});

test("a lost connection between members that have only TCP is no cut pair", async () => {
  const { world, resetTcp, work, conditions } = await setUp();
  const pair: unknown[] = [world.nodes[0], world.nodes[3]];
  await work(2);
  resetTcp(3);
  world.heal();
  world.network.filter = (from, to) => !pair.includes(from) || !pair.includes(to);
  await work(60);
  expect(conditions).not.toContain("cut-pair");
});

test("a return does not undo a drain", async () => {
  const { pool, dropTcp, work, owners, codes, heal } = await setUp();
  dropTcp([3]);
  await work(60);
  expect(codes(3)).toContain("stepped-out");
  pool.nodes[3]!.ring(tags).drain().catch(quiet);
  heal();
  await work(20);
  expect([owners(), codes(3)]).toEqual([3, []]);
});

test.each<[string, number, string, Fault]>([
  ["an even split", 4, "cut-pair", ({ dropTcp }) => dropTcp([2, 3])],
  ["one of two owners without TCP", 2, "cut-pair", ({ dropTcp }) => dropTcp([1])],
  ["a pool without TCP", 4, "cut-pair", ({ dropTcp }) => [0, 1, 2].map((i) => dropTcp([i]))],
  ["a path that loses only jumbo frames", 4, "cut-pair", loseJumboFrames],
  ["a member without UDP", 4, "unreachable", ({ pool }) => pool.setLink(3, { blocksUdp: true })],
])("%s only warns", async (_, size, condition, fault) => {
  const setup = await setUp(size);
  await fault(setup);
  await setup.work(65);
  expect(setup.conditions).toContain(condition);
  expect(setup.conditions).not.toContain("stepped-out");
});

test("members outside a ring do not outvote its owners", async () => {
  const { dropTcp, work, owners, codes } = await setUp(2, { bystanders: 3 });
  dropTcp([0, 1]);
  await work(80);
  expect(codes(0)).toContain("cut-pair");
  expect(owners()).toBe(2);
});

test.each<[string, Fault]>([
  ["turns of 5 s in one member", ({ pool }) => pool.setTurn(3, "5s")],
  ["turns of 2 s in all members", ({ pool }) => [0, 1, 2, 3].map((i) => pool.setTurn(i, "2s"))],
  ["repeated pauses", ({ pool }) => pool.pause(3, "13s")],
  ["a saturated link", ({ pool }) => pool.setLink(3, { bytesPerSecond: 10_000 })],
])("with %s, lost connections make no member step out", async (_, fault) => {
  const setup = await setUp();
  for (let round = 0; round < 5; round++) {
    setup.resetTcp(3);
    setup.world.heal();
    fault(setup);
    await setup.work(15, 12_000);
  }
  expect(setup.conditions).not.toContain("stepped-out");
  expect(setup.conditions).not.toContain("cut-pair");
});
