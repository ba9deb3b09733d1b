import { expect, test } from "vitest";
import { AgentPool } from "../../../../agent/test/pool.ts";
import { AgentAggregates } from "./agent-aggregates.ts";

test("the values of an agent, in name order, until they are removed", async () => {
  const { node, world } = await AgentPool.start("a");
  const aggregates = new AgentAggregates(node);
  aggregates.set("load", 1, {});
  aggregates.set("errors", 2, {});
  aggregates.set("load", 3, {});
  await world.until(() => aggregates.list().every(({ value, reading }) => reading?.sum === value), "10m");
  expect(aggregates.list()).toMatchObject([
    { name: "errors", value: 2, reading: { sum: 2 } },
    { name: "load", value: 3, reading: { sum: 3 } },
  ]);
  expect([aggregates.unset("load"), aggregates.unset("load"), node.aggregates()]).toEqual([true, false, ["errors"]]);
});
