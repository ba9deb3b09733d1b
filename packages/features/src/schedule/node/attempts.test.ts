/** The limit of two attempts, for a job whose runs end their process. */
import type { HearsayNode } from "hearsay";
import { schedule } from "hearsay/app";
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
