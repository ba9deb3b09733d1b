import { expect, test } from "vitest";
import { maxCounterNameBytes } from "../../counters/protocol/counter-limits.ts";
import {
  checkAggregateName,
  checkAmount,
  checkCounterName,
  checkKeyName,
  checkTerms,
  checkWrite,
} from "./state-checks.ts";

const refused = (code: string, message = "") =>
  expect.objectContaining({ code, message: expect.stringContaining(message) });

test.each([
  ["the key", checkKeyName, 255],
  ["the counter's name", checkCounterName, maxCounterNameBytes],
  ["the aggregate's name", checkAggregateName, 64],
] as const)("%s has a longest length, in bytes", (what, check, most) => {
  const longest = "é".repeat(most >> 1) + "x".repeat(most & 1);
  expect([check("x"), check(longest)]).toEqual(["x", longest]);
  expect(() => check(`${longest}x`)).toThrow(refused("BAD_KEY_NAME", `is ${most + 1} bytes long; want 1 … ${most} `));
  expect(() => check("")).toThrow(refused("BAD_KEY_NAME", what));
});

test("a time to live is a whole number of milliseconds, up to 2^42", () => {
  for (const ttl of [1, 2 ** 42]) {
    expect(checkWrite("state.set", { ttl })).toEqual({ ttl });
    expect(checkWrite("shared.set", { ttlMs: ttl })).toEqual({ ttl });
  }
  for (const ttl of [0, 1.5, 2 ** 42 + 1]) {
    expect(() => checkWrite("counter.add", { ttl })).toThrow(refused("BAD_OPTION", "ttl"));
    expect(() => checkWrite("counter.add", { ttlMs: ttl })).toThrow(refused("BAD_OPTION", "ttlMs"));
  }
});

test("a counter's amount is any safe whole number", () => {
  for (const amount of [Number.MIN_SAFE_INTEGER, 0, Number.MAX_SAFE_INTEGER]) expect(checkAmount(amount)).toBe(amount);
  for (const amount of [2 ** 53, -(2 ** 53), 0.5, "1", 1n])
    expect(() => checkAmount(amount)).toThrow(refused("BAD_OPTION"));
});

test("an aggregate's rounds and epochs have ranges", () => {
  for (const terms of [
    { roundMs: 1, epochRounds: 10 },
    { roundMs: 3_600_000, epochRounds: 1000 },
  ])
    expect(checkTerms(terms)).toMatchObject(terms);
  for (const terms of [{ roundMs: 0.9 }, { roundMs: 3_600_001 }, { epochRounds: 9 }, { epochRounds: 1001 }])
    expect(() => checkTerms(terms)).toThrow(refused("BAD_OPTION"));
});
