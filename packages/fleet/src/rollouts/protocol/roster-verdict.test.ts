/** The verdict on a stage, from entries that check-ins have made. */
import { expect, test } from "vitest";
import type { Plan } from "./plan.ts";
import { afterCheckIn, type Entry, readEntry } from "./roster.ts";
import { judgeRoster } from "./roster-verdict.ts";

const minute = 60_000;
const plan: Plan = { id: "x", version: "2", stages: [0.1, 1], gate: { healthy: 0.99, forMs: 6 * minute, atLeast: 3 } };

const minutes = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i);

/** Devices that have checked in at these minutes. */
function devices(count: number, state: Entry["state"], times: readonly number[], periodMs = minute): Entry[] {
  let entry: Entry | undefined;
  for (const time of times)
    entry = afterCheckIn(entry, { name: "d", state, periodMs, stage: 0, heardAt: time * minute }, plan);
  return Array(count).fill(entry);
}

const rosterOf = (...groups: Entry[][]) => new Map(groups.flat().map((entry, i) => [0.5 + i / 1e6, entry]));

function verdictOf(...groups: Entry[][]) {
  const roster = rosterOf(...groups);
  return judgeRoster({ plan, stage: 0, beganAt: 0, mixedAt: 0, roster }).verdict;
}

test("a stage passes after healthy check-ins through its gate, and through four periods of a slower device", () => {
  const after = (end: number, periodMs?: number) => verdictOf(devices(3, "healthy", minutes(0, end), periodMs));
  expect([after(5), after(6), after(17, 5 * minute), after(20, 5 * minute)]).toEqual(["wait", "pass", "wait", "pass"]);
});

test("a device without a period holds the stage until it checks in after the gate, also in a mixed fleet", () => {
  const beside = (times: number[]) => verdictOf(devices(3, "healthy", minutes(0, 30)), devices(1, "healthy", times, 0));
  expect([beside([4]), beside([4, 9]), beside([4, 10])]).toEqual(["wait", "wait", "pass"]);
});

test("a jump of the clock proves at most two periods", () => {
  expect(verdictOf(devices(3, "healthy", [0, 1, 60]))).toBe("wait");
});

test("silence counts only for the time in which other devices were heard", () => {
  const beside = (times: number[]) => verdictOf(devices(3, "healthy", [0]), devices(10, "outside", times));
  expect([beside(minutes(0, 10)), beside([0, ...minutes(60, 68)]), beside([0, ...minutes(60, 70)])]).toEqual([
    "fail",
    "wait",
    "fail",
  ]);
});

test("silence counts only from the stored time at which a gateway without a roster last ran", () => {
  const roster = rosterOf(devices(3, "healthy", [0]), devices(10, "outside", minutes(0, 12)));
  const after = (mixedAt: number) => judgeRoster({ plan, stage: 0, beganAt: 0, mixedAt, roster }).verdict;
  expect([after(2 * minute), after(4 * minute)]).toEqual(["fail", "wait"]);
});

test("a stage tolerates as many silent devices as the others make likely", () => {
  const [all, first] = [minutes(0, 12), [0]];
  const stage = [...devices(18, "healthy", all), ...devices(2, "healthy", first)];
  const withSilent = (count: number) =>
    verdictOf(stage, devices(100, "outside", all), devices(count, "outside", first));
  expect([withSilent(0), withSilent(5)]).toEqual(["fail", "pass"]);
});

test("a sample gets a margin above the plan's share of failures, and a small stage does not", () => {
  const all = minutes(0, 7);
  const of = (size: number, bad: number) =>
    verdictOf(devices(size - bad, "healthy", all), devices(bad, "unhealthy", all));
  expect([of(300, 3), of(300, 4), of(500, 7), of(500, 8)]).toEqual(["pass", "fail", "pass", "fail"]);
});

test("a stage does not wait for a new device, but waits for a canary from the records of an earlier release", () => {
  const [late] = devices(1, "applying", [12]) as [Entry];
  const beside = (name: string) => verdictOf(devices(3, "healthy", minutes(0, 12)), [{ ...late, name }]);
  expect([beside("new"), beside("")]).toEqual(["pass", "wait"]);
});

test("an invalid entry is ignored", () => {
  const [entry] = devices(1, "healthy", [0]);
  expect(readEntry(entry)).toEqual(entry);
  for (const wrong of [{ state: "new" }, { name: 1 }, { heardAt: -1 }, { goodMs: "1" }])
    expect(readEntry({ ...entry, ...wrong })).toBeUndefined();
});
