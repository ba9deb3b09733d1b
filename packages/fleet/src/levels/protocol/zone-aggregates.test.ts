import { expect, test } from "vitest";
import type { AggregateQuality, AggregateSummary, Announcement } from "./messages.ts";
import { ZoneAggregates } from "./zone-aggregates.ts";

const newAggregates = () => new ZoneAggregates({ timingOf: () => ({ epochMs: 50_000, openedAt: -1e6 }) });

function load(count: number, mean: number, changes: Partial<AggregateQuality> = {}): AggregateSummary {
  const quality = { takenAt: 0, meanError: 0, countError: 0, ...changes };
  return { name: "load", count, mean, variance: 1, min: mean, max: mean, quality };
}

/** A zone of two members. */
function zone(name: string, values: AggregateSummary[], region?: string) {
  const announced = values.map(({ name }) => ({ name, isRegional: false, epochMs: 50_000 }));
  return { zone: name, region, summary: { members: 2, failures: [], aggregates: values, regional: values, announced } };
}

/** The result for an up-to-date zone with a count of 8, and a zone "b" with these values. Undefined: "b" has no bridge. */
function resultOf(aggregates: ZoneAggregates, values: AggregateSummary[] | undefined, now: number) {
  aggregates.update([zone("a", [load(8, 1, { takenAt: now })]), ...(values ? [zone("b", values)] : [])], now);
  const { count, quality } = aggregates.combined(undefined, now).aggregates[0]!;
  return { count, ageMs: now - quality!.takenAt, error: quality!.countError };
}

test("aggregates of several zones become one, with the oldest age and the errors of all", () => {
  const aggregates = newAggregates();
  const rough = load(1, 6, { takenAt: -7, meanError: 0.1, countError: 0.2 });
  aggregates.update([zone("a", [load(3, 2)]), zone("b", [rough, { ...load(1, 0), name: "there" }])], 0);
  const quality = { takenAt: -7, meanError: expect.closeTo(0.1, 9), countError: 0.05 };
  expect(aggregates.combined(undefined, 0).aggregates).toMatchObject([
    { name: "load", count: 4, mean: 3, variance: 4, min: 2, max: 6, quality },
    { name: "there", count: 1, mean: 0, variance: 1, min: 0, max: 0 },
  ]);
});

test("aggregates over a region are those of its zones", () => {
  const aggregates = newAggregates();
  const zones = ["eu", "eu", "us", undefined].map((region, i) => zone(`z${i}`, [load(1, 1)], region));
  aggregates.update(zones, 0);
  const countIn = (region?: string) => aggregates.combined(region, 0).regional.map(({ count }) => count);
  expect([countIn("eu"), countIn("us"), countIn()]).toEqual([[2], [1], []]);
});

test("while bridges keep changing, a zone's last value stands in for a bounded time, and then the error shows its lack", () => {
  const aggregates = newAggregates();
  resultOf(aggregates, [load(2, 9)], 0);
  aggregates.onBridgeChanged("b", 200_000);
  expect(resultOf(aggregates, [], 215_000)).toEqual({ count: 10, ageMs: 215_000, error: 0 });
  expect(resultOf(aggregates, [], 215_001)).toEqual({ count: 8, ageMs: 0, error: 0.25 });
  expect(resultOf(aggregates, [], 315_000)).toEqual({ count: 8, ageMs: 0, error: 0 });
});

test("a zone with steady bridges withdraws its value at once", () => {
  const aggregates = newAggregates();
  resultOf(aggregates, [load(2, 9)], 0);
  expect(resultOf(aggregates, [], 115_000)).toEqual({ count: 8, ageMs: 0, error: 0 });
});

test("a zone whose bridges have all left counts for two epochs and 15 s", () => {
  const aggregates = newAggregates();
  resultOf(aggregates, [load(2, 9)], 0);
  aggregates.onBridgeChanged("b", 1000);
  expect([16_000, 115_999, 116_000].map((now) => resultOf(aggregates, undefined, now).count)).toEqual([10, 10, 8]);
});

test("the outdated summary of a bridge that takes over replaces no recent value", () => {
  const aggregates = newAggregates();
  resultOf(aggregates, [load(2, 9)], 0);
  expect(resultOf(aggregates, [load(50, 9, { takenAt: -3_600_000 })], 1000).count).toBe(10);
});

test("a zone without bridges and without a value adds an error", () => {
  const aggregates = newAggregates();
  resultOf(aggregates, [], 0);
  expect(resultOf(aggregates, undefined, 20_000).error).toBe(0.25);
});

test("a zone that has announced an aggregate, or may have any, adds an error while it has no estimate", () => {
  const errorWith = (announced: readonly Announcement[] | undefined) => {
    const aggregates = newAggregates();
    const b = zone("b", []);
    for (const now of [0, 200_000])
      aggregates.update([zone("a", [load(8, 1)]), { ...b, summary: { ...b.summary, announced } }], now);
    return aggregates.combined(undefined, 200_000).aggregates[0]!.quality.countError;
  };
  const named = (name: string) => [{ name, isRegional: false, epochMs: 50_000 }];
  expect([named("load"), undefined, named("other")].map(errorWith)).toEqual([0.25, 0.25, 0]);
});
