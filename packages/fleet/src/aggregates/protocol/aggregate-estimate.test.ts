import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { type EstimateInputs, GapMeter, outcomeOf } from "./aggregate-estimate.ts";
import { PartialAggregate, type PartialAggregateMessage } from "./partial-aggregate.ts";
import { Sketch } from "./sketch.ts";

const share = (mean: number, count: number): PartialAggregateMessage => ({
  first: mean,
  second: mean * mean,
  min: mean,
  max: mean,
  initiators: [{ id: 1, share: 1 / count }],
  buckets: { level: 0, keys: [], weights: [] },
  smallest: [],
});

test("the errors are the largest differences in the latest six exchanges, and 1 until there were six", () => {
  const meter = new GapMeter();
  const exchange = (before: PartialAggregateMessage, after: PartialAggregateMessage) => {
    meter.before(before);
    meter.after(after);
    return [meter.meanError, meter.countError];
  };
  const last = share(10, 100);
  // Each exchange moves both by half of their difference.
  const errors = [exchange(share(9, 80), last), ...Array.from({ length: 6 }, () => exchange(last, last))];
  expect(errors.slice(0, 5)).toEqual(Array(5).fill([1, 1]));
  expect(errors[5]![0]).toBeCloseTo(0.2);
  expect(errors[5]![1]).toBeCloseTo(0.4);
  expect(errors[6]).toEqual([0, 0]);
});

/** The estimate of a member whose partial aggregate has these numbers. */
function estimateOf(numbers: Partial<PartialAggregate>, inputs: Partial<EstimateInputs> = {}) {
  const aggregate = Object.assign(new PartialAggregate(5, 0, new Rng(1), 8, 18), numbers);
  const all = {
    epoch: 1,
    at: 0,
    finished: false,
    exchanges: 9,
    gone: 0,
    firstMembers: 100,
    members: 100,
    gaps: undefined,
    ...inputs,
  };
  return outcomeOf(aggregate, all).estimate;
}

test("the count is that of the initiators, from 1 to the known members, or that of the random samples", () => {
  const counted = (mass: number) => estimateOf({ initiators: [{ id: 1, share: mass }] });
  expect([1 / 50, 1 / 200, 1 / 201, 2].map((mass) => counted(mass).count)).toEqual([50, 100, 100, 1]);
  expect(counted(1 / 50)).toMatchObject({ sum: 250, countedBy: "averaged", countError: 0 });
  const sampled = estimateOf({ smallest: Array(18).fill(0.1) as number[] });
  // 17 / 1.8, with an error of 1 / sqrt(16).
  expect(sampled).toMatchObject({ count: expect.closeTo(17 / 1.8), countedBy: "extrema", countError: 0.25 });
});

test("the errors grow with the members that have left", () => {
  const initiators = [{ id: 1, share: 1 / 50 }];
  // Mean 3 and variance 16: the deviation is the larger of the two.
  const numbers = { initiators, first: 3, second: 25 };
  expect(estimateOf(numbers)).toMatchObject({ meanError: 0, countError: 0, variance: 16 });
  expect(estimateOf(numbers, { gone: 2 })).toMatchObject({ meanError: (2 * 2) / 50, countError: 2 / 50 });
  expect(estimateOf(numbers, { gone: 1000 })).toMatchObject({ meanError: 1, countError: 1 });
  expect(estimateOf({ initiators, first: 0, second: 0 }, { gone: 2 }).meanError).toBe(0);
});

test("members that were counted beyond the known ones raise the error, as members that have left do", () => {
  const errorAt = (counted: number, gone: number) =>
    estimateOf({ initiators: [{ id: 1, share: 1 / counted }] }, { gone }).countError;
  expect([errorAt(100, 0), errorAt(110, 0), errorAt(110, 4), errorAt(110, 20)]).toEqual([0, 0.1, 0.1, 0.2]);
});

test("a quantile is within the range of the values", () => {
  const { quantile, quantileError } = estimateOf({ min: 5.01, max: 9 });
  expect([quantile(0.5), quantileError > 0]).toEqual([5.01, true]);
  expect(estimateOf({ min: 1, max: 4.99 }).quantile(0.5)).toBe(4.99);
});

test.each([
  [0.5, 2],
  [0.75, 4],
  [0.07, 100],
  [0.99, 100],
])("the quantile %d of %i members does not depend on small errors of the weights", (q, count) => {
  for (const error of [-1e-3, -1e-8, 0, 1e-3]) {
    const buckets = new Sketch();
    buckets.add(1, q + error);
    buckets.add(100, 1 - q - error);
    const inputs = {
      epoch: 1,
      at: 0,
      finished: true,
      exchanges: 9,
      gone: 0,
      firstMembers: 100,
      members: count,
      gaps: undefined,
    };
    const { quantile } = outcomeOf({ ...share(1, count), max: 100, buckets }, inputs).estimate;
    expect(quantile(q)).toBeLessThan(2);
    expect(quantile(q + 0.001)).toBeGreaterThan(98);
  }
});
