import { describe, expect, it } from "vitest";
import { TokenBucket } from "./token-bucket.ts";

describe("TokenBucket", () => {
  it("allows a burst at once, then the rate", () => {
    const bucket = new TokenBucket(10, 3);
    expect([0, 0, 0, 0].map((now) => bucket.take(now))).toEqual([true, true, true, false]);
    expect(bucket.take(99)).toBe(false);
    expect(bucket.take(100)).toBe(true);
    expect(bucket.take(101)).toBe(false);
  });

  it("never holds more than the burst, or less than zero", () => {
    const bucket = new TokenBucket(1000, 5);
    bucket.spend(100, 0);
    expect(bucket.available(0)).toBe(0);
    expect(bucket.available(1e9)).toBe(5);
    expect(bucket.available(0)).toBe(5);
  });
});

it("leaves half of the tokens to others if one peer takes all it can get, and gives it the whole rate in the long run", () => {
  const bucket = new TokenBucket(100, 200);
  let taken = 0;
  const flood = (now: number) => {
    while (bucket.takeFor("peer 1", now)) taken++;
  };
  flood(0);
  expect(taken).toBe(100);
  // Nine others take ten tokens each.
  for (let i = 0; i < 90; i++) expect(bucket.takeFor(`peer ${2 + (i % 9)}`, 0)).toBe(true);
  for (let now = 0; now <= 60_000; now += 10) flood(now);
  expect(taken / 60).toBeGreaterThan(95);
  expect(taken / 60).toBeLessThan(105);
  expect(bucket.takeFor("peer 2", 60_000)).toBe(true);
});
