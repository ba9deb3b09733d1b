import { expect, test } from "vitest";
import { RateLimiter } from "./rate-limiter.ts";

test("one report per cause and interval, with the number of suppressed ones", () => {
  const limiter = new RateLimiter(100);
  expect([limiter.take("a", 0), limiter.take("a", 1), limiter.take("a", 99), limiter.take("b", 99)]).toEqual([
    1, 0, 0, 1,
  ]);
  expect(limiter.take("a", 100)).toBe(3);
  expect(limiter.take("a", 150)).toBe(0);
});

test("remembers a bounded number of causes", () => {
  const limiter = new RateLimiter(100, 10);
  limiter.take("a", 0);
  for (let i = 0; i < 10; i++) limiter.take(`other ${i}`, 1);
  expect(limiter.take("a", 2)).toBe(1);
  expect(limiter.take("other 9", 2)).toBe(0);
});
