/** The summary of a zone: which failures and which changes of aggregates other zones learn of. */

import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { SerfMember } from "@hearsay/serf";
import { expect, test } from "vitest";
import type { AggregateEstimate } from "../../aggregates/protocol/aggregate-config.ts";
import { ZoneReport } from "./zone-report.ts";

const estimates = new Map<string, Partial<AggregateEstimate>>();
const machine = {
  scope: { wallAt: (now: number) => 1_000_000 + now, peers: { living: () => [] } },
  swim: { aliveCount: 7 },
} as unknown as ExtendedSerf;
const estimateOf = (name: string) => () => estimates.get(name) as AggregateEstimate | undefined;
const member = (name: string, incarnation = 1) => ({ name, incarnation }) as SerfMember;
const accurate = { epoch: 1, finished: false, ageMs: 2000, meanError: 0, countError: 0 };
const value = { ...accurate, count: 100, mean: 10, variance: 1, min: 0, max: 20 };

test("a summary has the latest 16 failures, and says which members have returned", () => {
  const report = new ZoneReport(machine, "eu");
  for (let i = 0; i < 20; i++) report.onFailed(member(`n${i}`, i), i);
  report.onJoined(member("n18"));
  report.onJoined(member("n0"));
  const { members, failures } = report.summary(0);
  expect([members, failures.length]).toEqual([7, 16]);
  expect(failures.slice(0, 3)).toEqual(
    [19, 18, 17].map((i) => ({
      zone: "eu",
      name: `n${i}`,
      incarnation: i,
      wallMs: 1_000_000 + i,
      hasReturned: i === 18,
    })),
  );
});

test("an aggregate is read every five seconds, and reported when it has changed by half a percent", () => {
  const report = new ZoneReport(machine, "eu");
  expect(report.hasAggregates).toBe(false);
  report.addAggregate("load", {
    scope: "all",
    epochMs: 50_000,
    openedAt: 0,
    hasValue: () => true,
    estimate: estimateOf("load"),
  });
  expect([report.hasAggregates, report.summary(0).aggregates]).toEqual([true, []]);
  let now = 0;
  const meanAfter = (changes: Partial<AggregateEstimate>, ms = 5000) => {
    estimates.set("load", { ...value, ...changes });
    return report.summary((now += ms)).aggregates[0]!;
  };
  expect(meanAfter({})).toEqual({
    name: "load",
    count: 100,
    mean: 10,
    variance: 1,
    min: 0,
    max: 20,
    quality: { takenAt: 3000, meanError: 0, countError: 0 },
  });
  expect([meanAfter({ mean: 99 }, 4999).mean, meanAfter({ mean: 10.04 }, 1).mean]).toEqual([10, 10]);
  expect(meanAfter({ mean: 10.06 }).mean).toBe(10.06);
  expect([meanAfter({ mean: 10.06, count: 100.4 }).count, meanAfter({ mean: 10.06, count: 102 }).count]).toEqual([
    100, 102,
  ]);
  // Around zero, the change is relative to the standard deviation.
  meanAfter({ epoch: 2, mean: 0, variance: 100 });
  expect(meanAfter({ epoch: 2, mean: 0.04, variance: 100 }).mean).toBe(0);
  expect(meanAfter({ epoch: 2, mean: 0.06, variance: 100 }).mean).toBe(0.06);
  // The end of an epoch is reported in any case.
  expect(meanAfter({ epoch: 2, mean: 0.061, variance: 100, finished: true }).mean).toBe(0.061);
  expect(meanAfter({ epoch: 3, mean: 0.062, variance: 100, finished: true }).mean).toBe(0.062);
  estimates.clear();
  expect(report.summary(now + 9000).aggregates[0]!.mean).toBe(0.062);
  expect(report.summary(now + 98_001).aggregates).toEqual([]);
  report.removeAggregate("load");
  expect([report.hasAggregates, report.summary(now + 9000).aggregates]).toEqual([false, []]);
});

test("an estimate is not reported while its error is above 5 %, unless its epoch has ended", () => {
  const report = new ZoneReport(machine, "eu");
  report.addAggregate("load", {
    scope: "all",
    epochMs: 50_000,
    openedAt: 0,
    hasValue: () => true,
    estimate: estimateOf("load"),
  });
  let now = 0;
  const meanOf = (changes: Partial<AggregateEstimate>) => {
    estimates.set("load", { ...value, ...changes });
    return report.summary((now += 5000)).aggregates[0]?.mean;
  };
  expect([meanOf({ meanError: 0.051 }), meanOf({ countError: 0.051 })]).toEqual([undefined, undefined]);
  expect(meanOf({ meanError: 0.05, countError: 0.05 })).toBe(10);
  const rough = { epoch: 2, mean: 50, countError: 1 };
  // The last accurate value stays until there is a better one.
  expect([meanOf(rough), meanOf({ ...rough, finished: true })]).toEqual([10, 50]);
});

test("at most eight aggregates for all zones, and eight for the region", () => {
  const report = new ZoneReport(machine, "eu");
  for (let i = 0; i < 20; i++) {
    estimates.set(`a${i}`, value);
    report.addAggregate(`a${i}`, {
      scope: i % 2 === 0 ? "all" : "region",
      epochMs: 50_000,
      openedAt: 0,
      hasValue: () => true,
      estimate: estimateOf(`a${i}`),
    });
  }
  const { aggregates, regional } = report.summary(0);
  const names = (start: number) => Array.from({ length: 8 }, (_, i) => `a${start + 2 * i}`);
  expect([aggregates, regional].map((list) => list.map(({ name }) => name))).toEqual([names(0), names(1)]);
  report.removeAggregate("a1");
  report.addAggregate("a1", {
    scope: "all",
    epochMs: 50_000,
    openedAt: 0,
    hasValue: () => true,
    estimate: estimateOf("a1"),
  });
  expect(report.summary(0).regional.map(({ name }) => name)).toEqual(names(3));
});

test("a reported epoch is reported again when its error grows", () => {
  const report = new ZoneReport(machine, "eu");
  report.addAggregate("load", {
    scope: "all",
    epochMs: 50_000,
    openedAt: 0,
    hasValue: () => true,
    estimate: estimateOf("load"),
  });
  const errors = [0, 0.004, 0.02, 0.25].map((countError, i) => {
    estimates.set("load", { ...value, countError });
    return report.summary(5000 * i).aggregates[0]!.quality.countError;
  });
  expect(errors).toEqual([0, 0, 0.02, 0.25]);
});

test("an announced aggregate is reported for one epoch, and beyond 32 of them the list counts as unknown", () => {
  const report = new ZoneReport(machine, "eu");
  report.poolEstimate = () => value;
  const announcement = { name: "load", isRegional: false, epochMs: 50_000 };
  report.onAnnouncement(announcement, 0);
  expect(report.summary(50_000)).toMatchObject({ aggregates: [{ name: "load" }], announced: [announcement] });
  expect(report.summary(50_001)).toMatchObject({ aggregates: [], announced: [] });
  for (let i = 0; i < 33; i++) report.onAnnouncement({ ...announcement, name: `a${i}` }, 60_000);
  expect(report.summary(60_000).announced).toBeUndefined();
});
