/** Tests shared keys over long times: deletions against old state files, expired keys, and corrected clocks. */

import { describe, expect, test } from "vitest";
import { createTestPool } from "../../packages/hearsay/src/test-pool/index.ts";

type Pool = Awaited<ReturnType<typeof createTestPool>>;
type Node = Pool["nodes"][number];

const saved = { stateFile: "/state" };
const keysOf = (node: Node) => node.shared.entries().map(({ key }) => key);
const places = (node: Node) =>
  node
    .metrics()
    .flatMap(({ samples }) => samples)
    .find(({ labels }) => labels.limit === "shared-tombstones")!.value;

const removals = {
  deleted: (node: Node) => node.shared.delete("gone"),
  "replaced by an expiring value": (node: Node) => node.shared.set("gone", 2, { ttl: 1000 }),
};

/** A pool that has been stopped for three days. The file of node 2 has a removed key, and an earlier key that no other node ever had. */
async function stoppedPool(
  remove: (node: Node) => Promise<unknown> = removals.deleted,
  options = {},
  ttl = {},
): Promise<Pool> {
  const pool = await createTestPool({ disk: "memory", nodes: [0, 1, 2].map(() => ({ ...saved, ...options })) });
  const [a, b, c] = pool.nodes as [Node, Node, Node];
  await c.shared.set("kept", 1);
  await pool.advance("3s");
  pool.partition([2]);
  await c.shared.set("only here", 1);
  await c.shared.set("gone", 0, ttl);
  await pool.until(c.close());
  await pool.advance("2s");
  await a.shared.set("gone", 1, ttl);
  await remove(a);
  await pool.advance("3s");
  for (const node of [b, a]) await pool.until(node.leave());
  await pool.advance("5s");
  pool.heal();
  for (const i of [0, 1, 2]) pool.setClock(i, "72h");
  return pool;
}

describe("a removed key stays removed, and a key that only an old file has is kept", () => {
  const right = ["kept", "only here"];
  const orders = ["012", "021", "201"];

  test.each(orders.flatMap((order) => Object.entries(removals).map((removal) => [order, ...removal] as const)))(
    "starts in the order %s, key %s",
    async (order, _, remove) => {
      await using pool = await stoppedPool(remove);
      for (const i of order) {
        await pool.restart(Number(i));
        await pool.advance("90s");
      }
      expect(pool.nodes.map(keysOf)).toEqual([right, right, right]);
    },
  );

  test.each([
    ["signed claims", { signedClaims: "enforce", identityFile: "/identity" }, {}],
    ["a long time to live", {}, { ttl: 1e9 }],
  ])("after a member has restarted twice alone, with %s", async (_, options, ttl) => {
    await using pool = await stoppedPool(removals.deleted, options, ttl);
    for (const i of [0, 0, 2]) await pool.restart(i);
    await pool.until(pool.nodes[2]!.ready());
    expect(keysOf(pool.nodes[2]!)).toEqual(right);
  });

  test("after members without files have replaced each other, each as soon as it was ready", async () => {
    await using pool = await stoppedPool();
    await pool.restart(0);
    for (const i of [0, 3, 4]) {
      const next = await pool.add();
      pool.setClock(pool.nodes.length - 1, "72h");
      await pool.until(next.ready());
      pool.crash(i);
    }
    const seen: string[] = [];
    pool.nodes[5]!.on("shared-change", ({ key }) => seen.push(key));
    await pool.restart(2);
    await pool.advance("20s");
    expect([keysOf(pool.nodes[2]!), seen]).toEqual([right, ["only here"]]);
  });

  test("until it is written again", async () => {
    await using pool = await stoppedPool();
    for (const i of [0, 1, 2]) await pool.restart(i);
    await pool.nodes[2]!.shared.set("gone", 3);
    await pool.advance("90s");
    expect(pool.nodes.map((node) => node.shared.get("gone"))).toEqual([3, 3, 3]);
  });
});

test("a deleted key of all zones stays deleted", async () => {
  const all = { scope: "all" } as const;
  const nodes = ["east", "west"].map((zone) => ({ ...saved, tags: { zone }, levels: {} }));
  await using pool = await createTestPool({ disk: "memory", nodes });
  for (const key of ["gone", "kept"]) await pool.nodes[0]!.shared.set(key, 1, all);
  await pool.until(() => pool.nodes[1]!.shared.entries("", all).length === 2);
  await pool.until(pool.nodes[1]!.leave());
  await pool.nodes[0]!.shared.delete("gone", all);
  await pool.until(pool.nodes[0]!.close());
  for (const i of [0, 1]) {
    pool.setClock(i, "72h");
    await pool.restart(i);
    await pool.advance("1m");
  }
  expect(pool.nodes.map((node) => node.shared.entries("", all).map(({ key }) => key))).toEqual([["kept"], ["kept"]]);
});

describe("keys with a time to live", () => {
  const options = { ...saved, state: { maxSharedKeys: 20, maxDriftMs: 5000 } };

  test.each([1, 3])("free their place when they have expired or were deleted, in a pool of %i", async (size) => {
    await using pool = await createTestPool({ disk: "memory", nodes: Array(size).fill(options) });
    for (let i = 0; i < 100; i++) {
      await pool.nodes[i % size]!.shared.set(`token ${i}`, 1, { ttl: 5000 });
      await pool.advance("1s");
      if (i % 2 === 0) await pool.nodes[0]!.shared.delete(`token ${i}`);
    }
    await pool.until(pool.nodes[0]!.saveState());
    await pool.restart(0);
    await pool.advance("12s");
    expect(pool.nodes.map(places)).toEqual(Array(size).fill(0));
  });

  test.each([{}, { ttl: 600_000 }])("keep their tombstone while a replaced version with %o can return", async (ttl) => {
    await using pool = await createTestPool({ disk: "memory", nodes: [options, options] });
    await pool.nodes[1]!.shared.set("key", 1, ttl);
    await pool.until(pool.nodes[1]!.leave());
    for (const value of [2, 3]) await pool.nodes[0]!.shared.set("key", value, { ttl: 1000 });
    const heir = await pool.add(options);
    await pool.until(pool.nodes[0]!.leave());
    await pool.advance("30s");
    const returned = await pool.restart(1);
    await pool.advance("10s");
    expect([heir, returned].map(keysOf)).toEqual([[], []]);
  });

  test.each(["61m", "2h", "72h"])("return after a clock was %s ahead", async (step) => {
    await using pool = await createTestPool(3);
    await pool.nodes[0]!.shared.set("was lasting", 1);
    for (const key of ["new", "was lasting"]) await pool.nodes[0]!.shared.set(key, 2, { ttl: 3_600_000 });
    await pool.advance("3s");
    pool.setClock(2, step);
    await pool.advance("150s");
    pool.setClock(2, 0);
    await pool.advance("10s");
    expect(pool.nodes.map(keysOf)).toEqual(Array(3).fill(["new", "was lasting"]));
  });

  test("do not bring back a version that they replaced when a fast clock is corrected", async () => {
    await using pool = await createTestPool({ disk: "memory", nodes: [saved, saved] });
    await pool.nodes[1]!.shared.set("key", "replaced");
    await pool.until(pool.nodes[1]!.leave());
    await pool.nodes[0]!.shared.set("key", "brief", { ttl: 3_600_000 });
    for (const step of ["2h", 0] as const) {
      pool.setClock(0, step);
      await pool.advance("30s");
    }
    await pool.restart(1);
    await pool.advance("10s");
    expect(pool.nodes.map(keysOf)).toEqual([[], []]);
  });

  test("survive a restart with a file that was once saved by a fast clock", async () => {
    await using pool = await createTestPool({ disk: "memory", nodes: [saved] });
    pool.setClock(0, "2h");
    await pool.until(pool.nodes[0]!.saveState());
    pool.setClock(0, 0);
    await pool.advance("5s");
    await pool.nodes[0]!.shared.set("key", 1, { ttl: 3_600_000 });
    await pool.until(pool.nodes[0]!.close());
    expect(keysOf(await pool.restart(0))).toEqual(["key"]);
  });
});
