/** Tests the deletion of a shared key that has not arrived at the deleting member. */

import { describe, expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

type Pool = Awaited<ReturnType<typeof createTestPool>>;
type Node = Pool["nodes"][number];

const all = { scope: "all" } as const;
const valuesOf = (nodes: readonly Node[], options = {}) => nodes.map(({ shared }) => shared.get("key", options));
const places = (node: Node) =>
  node
    .metrics()
    .flatMap(({ samples }) => samples)
    .find(({ labels }) => labels.limit === "shared-tombstones")!.value;

describe.each([0, "30s", -30_000, -50])("with the deleter's clock off by %s", (offset) => {
  async function skewedPool(): Promise<Pool> {
    const pool = await createTestPool(3);
    pool.setClock(1, offset);
    await pool.advance("2s");
    return pool;
  }

  test("a deletion wins against a set that is on its way, and the deleter never sees the value", async () => {
    await using pool = await skewedPool();
    const [writer, deleter] = pool.nodes as [Node, Node];
    const seen: unknown[] = [];
    deleter.on("shared-change", (change) => seen.push(change));
    // In the second round, the key has a tombstone.
    for (let round = 0; round < 2; round++) {
      await writer.shared.set("key", round);
      await pool.advance(5);
      expect(await deleter.shared.delete("key")).toBe(false);
      await pool.advance(100);
      expect(valuesOf(pool.nodes)).toEqual([undefined, undefined, undefined]);
      await pool.advance("1s");
    }
    expect(seen).toEqual([]);
  });

  test.each([0, 100])("a set survives a second after the deletion, which follows %i others", async (others) => {
    await using pool = await skewedPool();
    const [writer, deleter] = pool.nodes as [Node, Node];
    for (let i = 0; i < others; i++) {
      await pool.nodes[i % 3]!.shared.delete(`other/${i}`);
      await pool.advance(10);
    }
    await deleter.shared.delete("key");
    await pool.advance("1s");
    await writer.shared.set("key", 1);
    await pool.advance("3s");
    expect(valuesOf(pool.nodes)).toEqual([1, 1, 1]);
  });

  test("the set of a member that has joined since the deletion survives", async () => {
    await using pool = await skewedPool();
    await pool.nodes[1]!.shared.delete("key");
    await pool.advance("5s");
    const newcomer = await pool.add();
    await pool.until(newcomer.ready());
    await newcomer.shared.set("key", 1);
    await pool.advance("3s");
    expect(valuesOf(pool.nodes)).toEqual([1, 1, 1, 1]);
  });
});

test.each([
  [0, 2],
  [50, 60],
])("with clocks %i ms apart, a set survives %i ms after the deletion", async (offsetMs, delayMs) => {
  await using pool = await createTestPool(2);
  pool.setClock(0, offsetMs);
  await pool.advance("2s");
  await pool.nodes[1]!.shared.delete("key");
  await pool.advance(delayMs);
  await pool.nodes[0]!.shared.set("key", 1);
  await pool.advance("2s");
  expect(valuesOf(pool.nodes)).toEqual([1, 1]);
});

test("a deletion wins against a set in another zone", async () => {
  await using pool = await createTestPool({ nodes: ["east", "west"].map((zone) => ({ tags: { zone }, levels: {} })) });
  const [writer, deleter] = pool.nodes as [Node, Node];
  for (const key of ["key", "kept"]) await writer.shared.set(key, 1, all);
  await pool.advance(2);
  expect(await deleter.shared.delete("key", all)).toBe(false);
  await pool.until(() => deleter.shared.get("kept", all) === 1);
  await pool.advance("2s");
  expect(valuesOf(pool.nodes, all)).toEqual([undefined, undefined]);
});

test.each(["leave", "close", "kill"] as const)(
  "a deletion in the scope all survives the deleter's %s",
  async (ending) => {
    const nodes = ["east", "west", "west"].map((zone) => ({ tags: { zone }, levels: {}, stateFile: "/state" }));
    await using pool = await createTestPool({ disk: "memory", nodes });
    pool.partition([0]);
    for (const key of ["key", "kept"]) await pool.nodes[0]!.shared.set(key, 1, all);
    await pool.advance(100);
    await pool.until(pool.nodes[2]!.shared.delete("key", all));
    if (ending === "kill") {
      pool.crash(2);
      await pool.restart(2);
    } else await pool.until(pool.nodes[2]![ending]());
    pool.heal();
    const running = pool.nodes.slice(0, 2);
    await pool.until(() => running[1]!.shared.get("kept", all) === 1, "2m");
    await pool.advance("5s");
    expect(valuesOf(running, all)).toEqual([undefined, undefined]);
  },
);

describe("a deletion wins against a set behind a partition", () => {
  /** Node 0 is cut off, and has set two keys. Node 1 has deleted one of them, among many others. */
  async function deletedPool(options = {}): Promise<Pool> {
    const pool = await createTestPool({ disk: "memory", nodes: [{}, options, {}] });
    pool.partition([0]);
    for (const key of ["key", "kept"]) await pool.nodes[0]!.shared.set(key, 1);
    await pool.advance("20s");
    await pool.nodes[1]!.shared.delete("key");
    for (let i = 0; i < 300; i++) await pool.nodes[1]!.shared.delete(`other/${i}`);
    return pool;
  }

  async function expectDeletedAfterHealing(pool: Pool, running: readonly number[]): Promise<void> {
    pool.heal();
    const nodes = running.map((i) => pool.nodes[i]!);
    await pool.until(() => nodes.every(({ shared }) => shared.get("kept") === 1), "2m");
    await pool.advance("3s");
    expect(valuesOf(nodes)).toEqual(nodes.map(() => undefined));
  }

  test("that heals after ten minutes", async () => {
    await using pool = await deletedPool();
    await pool.advance("10m");
    await expectDeletedAfterHealing(pool, [0, 1, 2]);
  });

  test.each(["leave", "close"] as const)("if the deleter has called %s() at once", async (stop) => {
    await using pool = await deletedPool();
    await pool.until(pool.nodes[1]![stop]());
    await expectDeletedAfterHealing(pool, [0, 2]);
  });

  test("if the deleter was killed at once, and has restarted twice with its state file", async () => {
    await using pool = await deletedPool({ stateFile: "/state" });
    // The first start reads the log, and the second one the state file.
    for (let i = 0; i < 2; i++) {
      pool.crash(1);
      await pool.restart(1);
    }
    await expectDeletedAfterHealing(pool, [0, 1, 2]);
  });
});

test("steady deletions of absent keys take one place for five minutes, and few packets", async () => {
  await using pool = await createTestPool({ nodes: Array(4).fill({ state: { maxSharedKeys: 50 } }) });
  const packets = () => pool.nodes[0]!.stats().statePacketsSent;
  const before = packets();
  for (let i = 0; i < 1000; i++) {
    await pool.nodes[i % 4]!.shared.delete(`failures/${i}`);
    await pool.advance(5);
  }
  expect(packets() - before).toBeLessThan(5 * 30);
  expect(pool.nodes.map(places)).toEqual([0.01, 0.01, 0.01, 0.01]);
  await pool.advance("310s");
  expect(pool.nodes.map(places)).toEqual([0, 0, 0, 0]);
});
