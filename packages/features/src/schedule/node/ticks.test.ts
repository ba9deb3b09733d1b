import { expect, test } from "vitest";
import { latestTick, ticksOf } from "./ticks.ts";

test("the latest of irregular ticks is found", () => {
  const ticks = [3, 4, 5, 40, 41, 97];
  const next = (after: number) => ticks.find((tick) => tick > after) ?? Number.POSITIVE_INFINITY;
  for (let now = 3; now < 120; now++) expect(latestTick(next, 3, now)).toBe(ticks.findLast((tick) => tick <= now));
  expect(latestTick(ticksOf({ everyMs: 10 }), 10, 1e12 + 5)).toBe(1e12);
});

test.each([1000, 300_000])("ticks every %i ms resume at the end of a repeated hour that yields past times", (ms) => {
  const [HOUR, change] = [3_600_000, Date.parse("2026-11-01T06:00Z")];
  const next = ticksOf({
    next(after) {
      const tick = (Math.floor(Number(after) / ms) + 1) * ms;
      return new Date(tick < change + HOUR ? tick - HOUR : tick);
    },
  });
  for (let after = change; after < change + HOUR; after += 59_999) expect(next(after)).toBe(change + HOUR);
});

test.each([
  undefined,
  {},
  { everyMs: 0 },
  { every: 1 },
  { next: "* * * * *" },
  { everyMs: 1, next() {} },
  { next: (at: Date) => at },
  { next: (at: Date) => new Date(Number(at) - 1) },
  { next: () => new Date(0) },
])("%j is refused", (options) => {
  expect(() => ticksOf(options as never)(5)).toThrow(expect.objectContaining({ code: "BAD_OPTION" }));
});
