import { expect, test } from "vitest";
import { createPool } from "./layers.ts";
import { parseScenario } from "./parse.ts";

test("a false claim is about the present incarnation, also if its sender knows an earlier one", () => {
  const pool = createPool(parseScenario("nodes 6\nwarm", "t.txt").settings, () => {});
  for (const _ of pool.warm([0, 1, 2, 3, 4, 5])) {
    // Until all nodes have started.
  }
  pool.partition([[0]]);
  pool.setMeta(5, "new");
  pool.run(3000);
  const incarnationAt = (node: number) => pool.members(node).find((member) => member.node === 5)!.incarnation;
  expect(incarnationAt(1)).toBeGreaterThan(incarnationAt(0));
  expect(pool.holds(1, 5)).toBe("alive");
  pool.accuse(0, 5, 1);
  // During the partition, a member verifies a death before it accepts the claim.
  expect(pool.holds(1, 5)).toBe("suspect");
});
