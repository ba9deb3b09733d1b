import { expect, test } from "vitest";
import { evictOldest, setNewest } from "./bounded.ts";

test.each([
  [4, "abc"],
  [3, "abc"],
  [1, "c"],
  [0, ""],
])("a limit of %i leaves %j", (limit, left) => {
  const table = new Set("abc");
  evictOldest(table, limit);
  expect([...table].join("")).toBe(left);
});

test("a key that is set again is evicted last, and evicts no other", () => {
  const table = new Map<string, number>();
  for (const [value, key] of [..."abcadd"].entries()) setNewest(table, key, value, 3);
  expect([...table].join(" ")).toBe("c,2 a,3 d,5");
});
