/** The limit of two attempts, for a job whose runs end their process. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
import { createTestPool } from "hearsay/testing";
import { expect, test } from "vitest";
import { poolWith } from "../../ring/node/testing/documents.ts";

test("a job is given up after two crashes, although a further tick has become due before each attempt", async () => {
  const { pool, warnings } = await poolWith("job-failed", 2, 1);
  const ticks = new Set<number>();
  const register = (node: HearsayNode) =>
    schedule(node, "job", { everyMs: 1000 }, ({ time }) => {
      ticks.add(time.getTime());
      return new Promise(() => {});
    });
  register(pool.nodes[1]!);
  for (const attempt of [1, 2]) {
    await pool.until(() => ticks.size === attempt);
    await pool.advance("2s");
    expect(warnings).toEqual([]);
    register(await pool.restart(1));
  }
  await pool.until(() => ticks.size === 3);
  expect(warnings).toEqual([expect.stringContaining("gave up after two attempts")]);
});

test("the state file of a lone node has each attempt before the run begins", async () => {
  await using pool = await createTestPool({ disk: "memory", nodes: [{ stateFile: "/data/state" }] });
  let isFatal = false;
  let crashes = 0;
  const register = (node: HearsayNode) =>
    schedule(node, "job", { everyMs: 1000 }, () => {
      if (!isFatal) return;
      crashes++;
      pool.crash(0);
    });
  register(pool.nodes[0]!);
  await pool.advance("5s");
  isFatal = true;
  await pool.until(() => crashes === 1);
  register(await pool.restart(0));
  await pool.until(() => crashes === 2);
  isFatal = false;
  const node = await pool.restart(0);
  register(node);
  await pool.until(() => node.health().reasons.length > 0);
  expect(node.health().reasons).toMatchObject([{ message: expect.stringContaining("gave up after two attempts") }]);
});
