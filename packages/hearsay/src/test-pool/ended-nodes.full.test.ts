/** A long test must not run out of memory, so a pool keeps no ended process that the test cannot reach through `nodes`. */
import { expect, test } from "vitest";
import { memoryInUse } from "../../../../tests/planner/memory-in-use.ts";
import { createTestPool } from "./index.ts";

test("the processes that restart has replaced are garbage-collected", async () => {
  await using pool = await createTestPool(2);
  const ended: WeakRef<object>[] = [];
  for (const leaves of [true, false]) {
    await pool.until(pool.nodes[1]!.channel("news").subscribe().ready);
    ended.push(new WeakRef(pool.nodes[1]!));
    if (leaves) await pool.until(pool.nodes[1]!.leave());
    await pool.restart(1);
  }
  await pool.advance("2m");
  memoryInUse();
  expect(ended.map((node) => node.deref() === undefined)).toEqual([true, true]);
});
