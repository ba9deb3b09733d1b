/** What a gateway counts about its devices and publishes, and what others read of it. */
import { expect, test } from "vitest";
import { addCounts, readGatewayCount } from "./device-count.ts";
import { DeviceReports, type KnownRollout } from "./device-reports.ts";
import type { Report } from "./member.ts";
import { shareOf } from "./share.ts";

const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;
const plan = { id: "x", version: "2", stages: [0.1, 1], gate: { healthy: 1, forMs: 0, atLeast: 1 } };
const marks = { stage: 0, cutoff: 0.5, isComplete: false, isPaused: false };
const known = (changes: Partial<KnownRollout["marks"]> = {}) =>
  new Map([["app", { plan, marks: { ...marks, ...changes }, isRecorded: () => false, isMapFull: false }]]);
const old: Report = { version: "1", health: "healthy" };
const has = (version: string, health: Report["health"] = "healthy"): Report => ({ version, health, rollout: "x" });
/** Devices of the stage, and others. */
const names = Array.from({ length: 200 }, (_, i) => `device-${i}`);
const inStage = names.filter((name) => shareOf("x", name) < 0.5);
const outside = names.filter((name) => shareOf("x", name) >= 0.5);

function reported(devices: Readonly<Record<string, Report | undefined>>, periodMs = minute, rollout = "app") {
  const reports = new DeviceReports(0);
  for (const [name, report] of Object.entries(devices))
    reports.note(name, report ? { name: rollout, periodMs, report } : { name: "", periodMs }, 0);
  return reports;
}

test("versions, problems, positions and the stage of one roll-out", () => {
  const [a, b, c, d, e, f] = inStage as [string, string, string, string, string, string];
  const reports = reported({
    [a]: has("2"),
    [b]: { ...has("2", "unhealthy"), problem: "no network" },
    [c]: has("2", "applying"),
    [d]: old,
    [e]: { ...old, target: "2", health: "unhealthy", rollout: "x" },
    [outside[0]!]: old,
  });
  reports.note(f, { name: "app", periodMs: minute, report: has("2") }, -hour);
  const positions = [a, b, c, d, e, outside[0]!].map((name) => Math.round(shareOf("x", name) * 1e8) / 1e8);
  expect(reports.count(known(), 0, minute)).toEqual({
    devices: 6,
    away: 0,
    longestPeriodMs: minute,
    isLearning: false,
    rollouts: {
      app: {
        devices: 6,
        away: 0,
        periodMs: minute,
        positions: positions.sort(),
        versions: [
          { version: "1", devices: 3, healthy: 2 },
          { version: "2", devices: 3, healthy: 1 },
        ],
        problems: [
          { device: b, problem: "2: no network" },
          { device: e, problem: "2: unhealthy" },
        ],
        findings: {
          count: 4,
          moving: 2,
          first: expect.arrayContaining([{ name: b, state: "unhealthy", text: "2: no network" }]),
        },
        rollout: {
          id: "x",
          remaining: 3,
          stage: { healthy: 1, unhealthy: 2, pending: 2, lost: 0, away: 0, others: 1, othersAway: 0 },
        },
      },
    },
  });
});

test("a silent device is forgotten after ten periods, unless it owes a rollback", () => {
  const reports = reported({ a: has("2"), b: has("2", "applying"), c: old });
  const remembered = (ms: number, changes = {}) => reports.count(known(changes), 0, ms).away;
  expect([3 * minute, 10 * minute].map((ms) => remembered(ms))).toEqual([0, 3]);
  expect([remembered(day, { takenBack: "" }), remembered(day)]).toEqual([2, 0]);
});

test("positions are published only while the roll-out runs, the lowest 32 of them", () => {
  const reports = reported(Object.fromEntries(names.map((name) => [name, old])));
  const positions = (changes = {}) => reports.count(known(changes), 0, 0).rollouts.app!.positions;
  const lowest = names.map((name) => Math.round(shareOf("x", name) * 1e8) / 1e8).sort((a, b) => a - b);
  expect(positions()).toEqual(lowest.slice(0, 32));
  expect([positions({ isPaused: true }), reports.count(new Map(), 0, 0).rollouts.app!.positions]).toEqual([[], []]);
});

test("at most ten versions, the most frequent first, and five problems", () => {
  const versions = [...Array.from({ length: 12 }, (_, i) => `v${i}`), "b", "b", "a", "a"];
  const reports = reported(Object.fromEntries(versions.map((version, i) => [names[i]!, has(version, "unhealthy")])));
  const { versions: counted, problems } = reports.count(known(), 0, 0).rollouts.app!;
  const expected = ["a", "b", "v0", "v1", "v10", "v11", "v2", "v3", "v4", "v5"];
  expect([counted.map(({ version }) => version), problems.length]).toEqual([expected, 5]);
});

test("a period has limits, and short ones cannot make a device look away at once", () => {
  const at = (periodMs: number, ms: number) => {
    const { devices, longestPeriodMs } = reported({ a: undefined }, periodMs).count(new Map(), 0, ms);
    return [devices, longestPeriodMs];
  };
  expect([at(1, minute), at(1, minute + 1)]).toEqual([
    [1, second],
    [0, second],
  ]);
  expect(at(30 * day, 21 * day)).toEqual([1, 7 * day]);
  expect(at(0, 3 * day)).toEqual([1, 0]);
});

test("a device that was sent to another gateway is forgotten after 30 s, unless it reports here again", () => {
  const reports = reported({ a: old, b: old, c: old });
  for (const name of ["a", "b", "unknown"]) reports.leave(name, second);
  reports.note("b", { name: "app", periodMs: minute, report: old }, 2 * second);
  reports.forget("c");
  const devices = [31 * second, 31 * second + 1].map((now) => reports.count(known(), 0, now).devices);
  expect(devices).toEqual([2, 1]);
});

test("after a change of the gateways, all devices have one period to report, at most a day", () => {
  const isLearning = (periodMs: number, othersPeriodMs: number, ms: number) => {
    const reports = reported({ a: undefined }, periodMs);
    expect([...reports.onGatewaysChanged(second)]).toEqual(["a"]);
    return reports.count(new Map(), othersPeriodMs, second + ms).isLearning;
  };
  expect([isLearning(minute, 0, minute - 1), isLearning(minute, 0, minute)]).toEqual([true, false]);
  expect([isLearning(minute, hour, hour - 1), isLearning(minute, hour, hour)]).toEqual([true, false]);
  expect([isLearning(2 * day, 3 * day, day - 1), isLearning(2 * day, 3 * day, day)]).toEqual([true, false]);
  // A gateway that starts knows no device yet.
  expect(new DeviceReports(hour).count(new Map(), minute, hour + 1).isLearning).toBe(true);
});

test("a device takes part in up to eight roll-outs, each as long as it reports about it", () => {
  const reports = new DeviceReports(0);
  const noteAll = (count: number, now: number) => {
    for (let i = 0; i < count; i++) reports.note("a", { name: `r${i}`, periodMs: minute, report: old }, now);
  };
  const counted = (now: number) => Object.keys(reports.count(new Map(), 0, now).rollouts).length;
  noteAll(10, hour);
  expect([counted(hour), reports.names.length]).toEqual([8, 8]);
  noteAll(1, hour + 3 * minute);
  expect(counted(hour + 3 * minute)).toBe(8);
  noteAll(1, hour + 3 * minute + 1);
  expect([counted(hour + 3 * minute + 1), reports.names]).toEqual([1, ["r0"]]);
});

test("of many names, 32 are known and the eight with the most devices are published", () => {
  const reports = new DeviceReports(0);
  for (let name = 0; name < 40; name++)
    for (let i = 0; i <= name % 32; i++)
      reports.note(`${name}/${i}`, { name: `r${name}`, periodMs: minute, report: old }, 0);
  expect(reports.names).toHaveLength(32);
  const { rollouts } = reports.count(new Map(), 0, 0);
  expect(Object.keys(rollouts)).toEqual([31, 30, 29, 28, 27, 26, 25, 24].map((name) => `r${name}`));
});

test("the lists of another gateway are shortened, and their wrong entries left out", () => {
  const many = <T>(one: T) => Array.from({ length: 50 }, () => one);
  const stage = addCounts([]);
  const app = {
    devices: 1,
    away: 0,
    periodMs: 0,
    versions: many({ version: "1", devices: 1, healthy: 1 }),
    problems: many({ device: "a", problem: "p" }),
    positions: many(0.5),
    rollout: { id: "x", stage, remaining: 0 },
  };
  const gateway = { devices: 1, away: 0, longestPeriodMs: 0, isLearning: true };
  const read = (one: object) => readGatewayCount({ ...gateway, rollouts: { app: { ...app, ...one } } })!.rollouts.app;
  expect(read({})).toEqual({
    ...app,
    versions: app.versions.slice(0, 10),
    problems: app.problems.slice(0, 5),
    positions: app.positions.slice(0, 32),
  });
  expect(read({ positions: [0, 1, -0.1, 1.1, "0"] })!.positions).toEqual([0, 1]);
  expect(read({ problems: [{ device: 1, problem: "p" }, { device: "a" }, null] })!.problems).toEqual([]);
  const counts = [
    { version: "1", devices: -1, healthy: 0 },
    { version: "", devices: 1, healthy: 0 },
    { version: "1", devices: 1 },
  ];
  expect(read({ versions: counts })!.versions).toEqual([]);
  for (const wrong of [{ id: 1 }, { remaining: -1 }, { stage: { ...stage, lost: 0.5 } }])
    expect(read({ rollout: { ...app.rollout, ...wrong } })).not.toHaveProperty("rollout");
  for (const wrong of [{ devices: -1 }, { away: "1" }, { periodMs: undefined }]) expect(read(wrong)).toBeUndefined();
  const some = readGatewayCount({ ...gateway, rollouts: { a: null, b: 5, app } })!.rollouts;
  expect([Object.keys(some), some.app]).toEqual([["app"], read({})]);
  const rollouts = Object.fromEntries(many(app).map((one, i) => [`r${i}`, one]));
  expect(Object.keys(readGatewayCount({ ...gateway, rollouts })!.rollouts)).toHaveLength(8);
  expect(readGatewayCount({ ...gateway, rollouts: null })).toEqual({ ...gateway, rollouts: {} });
  for (const wrong of [{ away: -1 }, { longestPeriodMs: 0.5 }])
    expect(readGatewayCount({ ...gateway, rollouts, ...wrong })).toBeUndefined();
});
