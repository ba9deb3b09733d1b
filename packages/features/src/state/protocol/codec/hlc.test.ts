import { expect, test } from "vitest";
import { HybridClock } from "./hlc.ts";

test("stamps are whole numbers, whatever the wall clock shows", () => {
  const clock = new HybridClock();
  expect(clock.next(-0.5)).toEqual({ ms: 0, count: 1 });
  expect(clock.next(1000.7)).toEqual({ ms: 1000, count: 0 });
  expect(clock.next(1000.9)).toEqual({ ms: 1000, count: 1 });
  expect(clock.next(1001.1)).toEqual({ ms: 1001, count: 0 });
});

test("a stamp fits its 48 bits, however far the wall clock is ahead", () => {
  expect(new HybridClock().next(1e20)).toEqual({ ms: 2 ** 48 - 1, count: 0 });
});
