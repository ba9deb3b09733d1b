import { expect, test } from "vitest";
import { Pacer } from "./pacer.ts";

test("a transfer waits until those before it have had their time", () => {
  const pacer = new Pacer(2000, 5000);
  expect(pacer.waitMs(5000)).toBe(0);
  pacer.take(1000, 5000);
  pacer.take(3000, 5000);
  expect([5000, 5500, 7000, 7001].map((now) => pacer.waitMs(now))).toEqual([2000, 1500, 0, 0]);
});

test("a pause gives back no more than 50 ms", () => {
  const pacer = new Pacer(1000);
  pacer.take(1050, 60_000);
  expect(pacer.waitMs(60_000)).toBe(1000);
});

test("without a limit no transfer waits", () => {
  const pacer = new Pacer(Number.POSITIVE_INFINITY);
  pacer.take(1e12, 0);
  expect(pacer.waitMs(0)).toBe(0);
});
