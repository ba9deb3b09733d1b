/** Aggregates beside members of the last release. */
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { withLastRelease } from "./old-members.ts";

const isOld = (name: string) => name.startsWith("old");
const malformed = (pool: TestPool) =>
  pool.nodes.flatMap((node) => Object.keys(node.stats().drops).filter((reason) => reason.includes("malformed")));

test("a member reads an aggregate of the last release's members, and they understand its close", () =>
  withLastRelease(isOld, async () => {
    await using pool = await createTestPool({ nodes: ["old-0", "old-1", "old-2", "new"].map((name) => ({ name })) });
    const reader = pool.nodes[3]!;
    const [old] = pool.nodes.slice(0, 3).map((node, i) => node.aggregate("load", () => 10 * i));
    await pool.advance("50s");
    const truth = { count: expect.closeTo(3, 1), mean: expect.closeTo(10, 1), countError: expect.closeTo(0, 1) };
    expect([reader.readAggregate("load"), old!.read()]).toMatchObject([truth, truth]);
    const own = reader.aggregate("load", () => 10);
    await pool.advance("20s");
    own.close();
    await pool.advance("5s");
    expect(malformed(pool)).toEqual([]);
  }));

/** The first member of each zone is its only bridge. The second member of the first zone reads. */
test.each([
  ["all members have values", "old new old new old old", [], 600],
  ["idle bridges are new, and all other members too but one", "new new new new new old", [0, 3], 400],
  ["the other zone's bridge is old and idle", "new new new old new new", [3], 500],
  ["the reader's bridge is old and idle", "old new new new new new", [0], 500],
  ["only old members of the other zone have values", "new new new new old old", [3], 500],
])("a total over zones is whole, and states an error after a partition: %s", (_, versions, idle: number[], sum) =>
  withLastRelease(isOld, async () => {
    const nodes = versions
      .split(" ")
      .map((version, i) => ({ name: `${version}-${i}`, tags: { zone: i < 3 ? "eu" : "us" }, levels: { bridges: 0 } }));
    await using pool = await createTestPool({ nodes });
    for (const [i, node] of pool.nodes.entries())
      if (!idle.includes(i)) node.aggregate("sessions", () => 100, { scope: "all" });
    const read = () => pool.nodes[1]!.readAggregate("sessions", { scope: "all" })!;
    await pool.advance("140s");
    expect([read().sum, read().countError <= 0.02, malformed(pool)]).toEqual([expect.closeTo(sum, -1.5), true, []]);
    pool.partition([0, 1, 2], [3, 4, 5]);
    await pool.advance("6m");
    expect(read().countError).toBeGreaterThan(0.5);
  }),
);
