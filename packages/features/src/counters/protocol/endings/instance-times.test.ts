import fc from "fast-check";
import { expect, test } from "vitest";
import { instanceName } from "../table/counter-names.ts";
import { CounterTable } from "../table/counter-table.ts";
import { ExactAllowance, stepAround } from "./instance-times.ts";

const fullMinute = 1_800_000_000_000;

test("a step contains its moment, and lasts at most 10 s and a tenth of the ttl", () => {
  const property = fc.property(fc.nat(1e9), fc.integer({ min: 1, max: 1e6 }), (ms, ttlMs) => {
    const [first, last] = stepAround(fullMinute + ms, ttlMs);
    expect([first <= fullMinute + ms, fullMinute + ms <= last]).toEqual([true, true]);
    expect(last - first).toBeLessThan(Math.min(10_000, ttlMs / 10));
    expect([stepAround(first, ttlMs), stepAround(last, ttlMs)]).toEqual(Array(2).fill([first, last]));
  });
  fc.assert(property);
});

test("clocks around a full minute fall into one step", () => {
  expect(stepAround(fullMinute - 2000, 180_000)).toEqual(stepAround(fullMinute + 7000, 180_000));
});

test("members share the places that unexpired duplicates leave of the budget", () => {
  const table = new CounterTable({ writer: "w", counterGeneration: 1 });
  const allowance = new ExactAllowance(table, () => 12);
  const exactAt = (ms: number) => Array.from({ length: 300 }).filter(() => allowance.take(ms)).length;
  expect([exactAt(0), exactAt(9999)]).toEqual([256, 0]);
  for (let born = 0; born <= 1872; born++) table.add(instanceName("hits", born, 20_000), 1);
  expect([exactAt(10_000), exactAt(20_000)]).toEqual([100, 256]);
});
