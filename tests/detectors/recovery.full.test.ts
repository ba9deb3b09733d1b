/** Guards of the failure detector end with their cause. Whole nodes with default options. */
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { fullOnly } from "../tiers.ts";

test.each([undefined, true, {}])(
  "a minute after a crash loop, all servers are offered: flapDamping %j",
  async (flapDamping) => {
    await using pool = await createTestPool({ nodes: [flapDamping ? { flapDamping } : {}, {}, {}, {}, {}] });
    const proxy = pool.nodes[0]!;
    const down = new Set<string>();
    proxy.on("member-failed", ({ name }) => down.add(name));
    proxy.on("member-join", ({ name }) => down.delete(name));
    for (let round = 0; round < 8; round++) {
      await pool.advance("4s");
      for (const i of [3, 4]) pool.crash(i);
      await pool.advance("1s");
      for (const i of [3, 4]) await pool.restart(i);
    }
    await pool.advance("50s");
    expect([proxy.alive().length, down.size]).toEqual([2, 2]);
    await pool.advance("15s");
    expect([proxy.alive().length, down.size]).toEqual([4, 0]);
  },
);

test.each([...fullOnly(1), 3, ...fullOnly(5)])(
  "a joiner learns of %i frozen processes soon after the older members",
  async (count) => {
    await using pool = await createTestPool({ nodes: 24 });
    await pool.advance("25s");
    const frozen = pool.nodes.slice(-count).map(({ name }) => name);
    const joiner = await pool.add();
    await pool.advance("1s");
    for (let i = 24 - count; i < 24; i++) pool.pause(i, "1h");
    const undetected = (node: typeof joiner) => frozen.filter((name) => node.member(name)!.status !== "failed");
    await pool.until(() => undetected(pool.nodes[0]!).length === 0, "1m");
    await pool.advance("4s");
    expect(undetected(joiner)).toEqual([]);
  },
);

test.each([3, ...fullOnly(5), 6])(
  "one of %i members returns just after its own verdict, and fails no healthy member",
  async (nodes) => {
    const wronglyFailed: string[] = [];
    for (const [seed, delayMs] of [0, 50, 100, 100, 200, 400].entries()) {
      await using pool = await createTestPool({ nodes, seed });
      const lone = pool.nodes[0]!;
      await pool.advance("10s");
      for (const node of pool.nodes.slice(1))
        node.on("member-failed", ({ name }) => name !== lone.name && wronglyFailed.push(name));
      pool.partition([0]);
      await pool.until(new Promise((resolve) => lone.once("member-failed", resolve)), "2m");
      await pool.advance(delayMs);
      pool.heal();
      await pool.advance("30s");
      for (const node of pool.nodes) expect(node.alive()).toHaveLength(nodes - 1);
    }
    expect(wronglyFailed).toEqual([]);
  },
);
