/** Steady writes in whole nodes: their delay and traffic, also beside faults. */
import type { TestPool } from "hearsay/testing";
import { describe, expect, test } from "vitest";
import { busyWrites, tenMembers } from "./busy-pool.ts";
import { keyPool, maps } from "./key-pool.ts";

const others = tenMembers.slice(1);
const eachLink = (link: Parameters<TestPool["setLink"]>[1]) => (pool: TestPool) => {
  for (const i of tenMembers) pool.setLink(i, link);
};

describe.each(maps)("node.%s", (map) => {
  test("100 writes a second arrive within 80 ms, and about once", async () => {
    const { p99, missing, bytesPerSecond } = await busyWrites({ map });
    expect(missing).toBe(0);
    expect(p99).toBeLessThan(80);
    expect(bytesPerSecond).toBeLessThan(16_500);
  });

  test.each<[string, (pool: TestPool) => void]>([
    ["a lost machine", (pool) => pool.crash(0, { powerCut: true })],
    ["a member that is cut off from five others", (pool) => others.slice(4).map((i) => pool.cut(0, i))],
    [
      "a frozen member and packet loss",
      (pool) => {
        eachLink({ loss: 0.025 })(pool);
        pool.pause(0, 3000);
      },
    ],
  ])("writes pass %s without waiting for anti-entropy", async (_, fault) => {
    const { p99, missing } = await busyWrites({ map, writers: others, readers: others, fault });
    expect(missing).toBe(0);
    // Anti-entropy takes seconds.
    expect(p99).toBeLessThan(600);
  });
});

test.each([
  ["encryption", { options: { keys: [Buffer.alloc(32, 1).toString("base64")] } }],
  ["signed claims", { options: { signedClaims: "enforce" as const }, seconds: 1 }],
  ["a small MTU", { options: { state: { maxPacketBytes: 600 } } }],
  [
    "no UDP",
    {
      prepare(pool: TestPool) {
        eachLink({ blocksUdp: true })(pool);
        return pool.advance("30s");
      },
    },
  ],
])("a pool with %s uses the trees", async (_, story) => {
  const { p99, missing, suspicions } = await busyWrites({ rate: 70, ...story });
  expect({ missing, suspicions }).toEqual({ missing: 0, suspicions: 0 });
  expect(p99).toBeLessThan(100);
});

test("1,000 writes a second arrive within 120 ms", async () => {
  const { p99, missing } = await busyWrites({ map: "shared", rate: 1000, seconds: 1 });
  expect(missing).toBe(0);
  expect(p99).toBeLessThan(120);
});

test("a member gets all writes in time, although it is cut off from three others", async () => {
  const fault = (pool: TestPool) => others.slice(-3).map((i) => pool.cut(0, i));
  const { p99, missing } = await busyWrites({ map: "shared", readers: [0], fault });
  expect(missing).toBe(0);
  expect(p99).toBeLessThan(600);
});

test("a sole writer does not overfill its thin link", async () => {
  const prepare = eachLink({ bytesPerSecond: 20_000 });
  const { p99, suspicions } = await busyWrites({ writers: [0], rate: 30, seconds: 10, prepare });
  expect(suspicions).toBe(0);
  expect(p99).toBeLessThan(1000);
});

test.each([
  { name: "an own key beside new keys", map: "state", rate: 1000, every: 20, mostBytes: 28_000 },
  { name: "one shared key by all members", map: "shared", rate: 200, every: Number.POSITIVE_INFINITY, mostBytes: 7500 },
] as const)("rewrites of $name merge", async ({ map, rate, every, mostBytes }) => {
  const keyOf = (count: number) => ((count + 1) % every === 0 ? `item/${count}` : "load");
  const { bytesPerSecond } = await busyWrites({ map, rate, keyOf, seconds: 1 });
  expect(bytesPerSecond).toBeLessThan(mostBytes);
});

test("two bursts a second go to all neighbours, and the duplicates hide a paused member", async () => {
  const { pool, write } = await keyPool(10);
  for (let batch = 1; batch <= 27; batch++) {
    const paused = others[batch % others.length]!;
    pool.pause(paused, 100);
    await write("state", 20, 10);
    await pool.advance(50);
    const counts = others.filter((i) => i !== paused).map((i) => pool.nodes[i]!.state.of(pool.nodes[0]!.name).count());
    expect(new Set(counts)).toEqual(new Set([20 * batch]));
    await pool.advance(450);
  }
});

test.each(maps)("a large burst of node.%s each second is passed on along the tree", async (map) => {
  const { pool, write } = await keyPool(10);
  const sent = () => pool.nodes.reduce((sum, node) => sum + node.stats().stateBytesSent, 0);
  let copies = 0;
  // The first bursts open the connections.
  for (let burst = 0; burst < 4; burst++) {
    const before = sent();
    await write(map, 12, 1000);
    await pool.advance("1s");
    copies = (sent() - before) / (others.length * 12 * 1000);
  }
  expect(copies).toBeGreaterThan(1);
  expect(copies).toBeLessThan(1.9);
});
