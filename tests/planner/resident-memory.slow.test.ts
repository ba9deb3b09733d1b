/** The planner's resident memory, compared with the saved measurements of a real agent. */
import { readFileSync } from "node:fs";
import { plan, planInputs } from "@hearsay/sim";
import { expect, test } from "vitest";

function measuredBytes(part: string, title: string): number {
  const { tables } = JSON.parse(readFileSync(new URL(`../../bench/results/${part}.json`, import.meta.url), "utf8"));
  const rows: string[][] = tables[0].map((line: string) => line.split("|").map((cell) => cell.trim()));
  return 1e6 * Number(rows.find((row) => row.includes(title))![rows[0]!.indexOf("agent")]);
}

test.each([
  [1000, "afterJoinResidentBytes", "crowd-1000", "resident memory after the join, MB"],
  [10_000, "afterJoinResidentBytes", "crowd", "resident memory after the join, MB"],
  [10_000, "afterChurnResidentBytes", "crowd", "resident memory at the end, MB"],
])("among %i members, %s is within 15 percent of the benchmark", (nodes, key, part, title) => {
  const { groups } = plan(planInputs(nodes, { nameBytes: 32, metaBytes: 30 }));
  const planned = groups.flatMap(({ figures }) => figures).find((figure) => figure.key === key)!.value!;
  expect(Math.abs(planned / measuredBytes(part, title) - 1)).toBeLessThan(0.15);
});
