import { expect, test } from "vitest";
import { AGENT_SPEC } from "../../test/composed.ts";
import { grouped } from "./groups.ts";

test("entries without a group come last", () => {
  const entries = [{ name: "a" }, { name: "b" }, { name: "c" }];
  expect(grouped(entries, { One: ["c", "a"], Two: [] })).toEqual([
    ["One", [{ name: "c" }, { name: "a" }]],
    ["Two", []],
    ["Other", [{ name: "b" }]],
  ]);
});

test("each flag of the agent has a group", () => {
  expect(grouped(AGENT_SPEC.flags, AGENT_SPEC.flagGroups!).map(([title]) => title)).not.toContain("Other");
});
