import { expect, test } from "vitest";
import { timeLeft } from "./program.ts";

test.each([
  [0, 60_000],
  [999, 60_000],
  [20_500, 40_000],
  [59_999, 6000],
])("a fetch of %i ms leaves %i ms of a minute for apply", (fetchMs, leftMs) => {
  expect(timeLeft(60_000, fetchMs)).toBe(leftMs);
});
