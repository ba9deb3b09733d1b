import fc from "fast-check";
import { expect, test } from "vitest";
import { largestTime } from "../table/counter-names.ts";
import { decodeDeletion, encodeDeletion, stepAround } from "./previous-release.ts";

const fullMinute = 1_800_000_000_000;

test("a step contains its moment, and lasts at most 10 s and a tenth of the ttl", () => {
  const property = fc.property(
    fc.nat(1e9),
    fc.integer({ min: 1, max: 1000 }).map((seconds) => 1000 * seconds),
    (ms, ttlMs) => {
      const [first, last] = stepAround(fullMinute + ms, ttlMs);
      expect([first <= fullMinute + ms, fullMinute + ms <= last]).toEqual([true, true]);
      expect(last - first).toBeLessThan(Math.min(10_000, ttlMs / 10));
      expect([stepAround(first, ttlMs), stepAround(last, ttlMs)]).toEqual(Array(2).fill([first, last]));
    },
  );
  fc.assert(property);
});

test("clocks around a full minute fall into one step", () => {
  expect(stepAround(fullMinute - 2000, 180_000)).toEqual(stepAround(fullMinute + 7000, 180_000));
});

test("a ttl with a fraction of a second is not rounded", () => {
  expect(stepAround(fullMinute, 58_766)).toEqual([fullMinute, fullMinute]);
});

test("an impossible time of a deletion counts as none", () => {
  const valid = encodeDeletion(1234);
  expect([decodeDeletion(valid), decodeDeletion(encodeDeletion(largestTime))]).toEqual([1234, largestTime]);
  const wrong = [
    undefined,
    valid.subarray(1),
    Uint8Array.of(...valid, 0),
    ...[-1, Number.NaN, largestTime + 1].map(encodeDeletion),
  ];
  expect(wrong.map(decodeDeletion)).toEqual(wrong.map(() => 0));
});
