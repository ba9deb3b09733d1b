import { expect, test } from "vitest";
import { latestTick, ticksOf } from "./ticks.ts";

test("the latest of irregular ticks is found", () => {
  const ticks = [3, 4, 5, 40, 41, 97];
  const next = (after: number) => ticks.find((tick) => tick > after) ?? Number.POSITIVE_INFINITY;
  for (let now = 3; now < 120; now++) expect(latestTick(next, 3, now)).toBe(ticks.findLast((tick) => tick <= now));
  expect(latestTick(ticksOf({ everyMs: 10 }), 10, 1e12 + 5)).toBe(1e12);
});

test.each([
  undefined,
  {},
  { everyMs: 0 },
  { every: 1 },
  { next: "* * * * *" },
  { everyMs: 1, next() {} },
  { next: (at: Date) => at },
])("%j is refused", (options) => {
  expect(() => ticksOf(options as never)(5)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
});
