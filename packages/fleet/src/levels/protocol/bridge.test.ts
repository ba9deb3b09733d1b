/** When the first bridge of a zone writes its summary for the others, and sends notices to its members. */

import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { beforeEach, expect, test } from "vitest";
import { Bridge } from "./bridge.ts";
import { decodeNotice, decodeSummary, encodeSummary, type Notice, type ZoneSummary } from "./messages.ts";
import { rankOf, scoreOf } from "./ranking.ts";
import type { LevelsHost, PoolEvent } from "./types.ts";
import type { ZoneReport } from "./zone-report.ts";

const endpoint = { address: "10.0.0.2", port: 8302 };
/** Two bridges of the zone, the first one first. */
const [own, colleague] = ["a.eu", "b.eu"].sort((a, b) => scoreOf(b, 0) - scoreOf(a, 0)) as [string, string];
const failure = { zone: "eu", name: "x", incarnation: 1, wallMs: 0, hasReturned: false };
let now: number;
let log: string[];
let notices: Notice[];
const quality = { takenAt: 0, meanError: 0, countError: 0 };
let summary: ZoneSummary;
let members: string[];
let known: Uint8Array | undefined;
let state: { aliveAbove: number; canBridge: string[]; hasAggregates: boolean; informedAt: number };

function bridgeOf(name = own, bridges = 3, region?: string): Bridge {
  const receivers: string[] = [];
  let notice: Uint8Array;
  const replica = {
    getOf: () => known,
    set: (key: string, bytes: Uint8Array) => log.push(`${now} ${key} ${decodeSummary(bytes)!.members}`),
  };
  const host = {
    lower: {
      name: name.slice(0, -".eu".length),
      serf: { member: () => undefined },
      scope: {
        maxBytes: 1200,
        peers: { living: (letter: string) => (letter === "l" ? members : state.canBridge) },
        send(name: string, message: Uint8Array) {
          receivers.push(name);
          notice = message;
        },
        run(_: number, command: () => void) {
          command();
          log.push(`${now} notice to ${receivers.splice(0)}`);
          notices.push(decodeNotice(notice)!);
        },
      },
    },
    upper: {
      swim: {
        get aliveCount() {
          return state.aliveAbove;
        },
      },
      serf: { stats: () => ({ eventTime: 77 }), member: () => undefined },
      scope: { get: () => ({ replica }), run: (_: number, command: () => void) => command() },
    },
    run: (_: ExtendedSerf, command: (at: number) => void) => command(now),
  } as unknown as LevelsHost;
  const report = {
    get hasAggregates() {
      return state.hasAggregates;
    },
    summary: () => summary,
    timingOf: () => undefined,
  } as unknown as ZoneReport;
  const onNotice = () => void log.push(`${now} own notice`);
  const informedAt = () => state.informedAt;
  const onUnsentAggregates = (count: number) => void log.push(`${now} ${count} aggregates too many`);
  return new Bridge({
    zone: "eu",
    region,
    name,
    bridges,
    host,
    report,
    informedAt,
    onUnsentAggregates,
    onNotice,
  });
}

const event = (type: string, name: string, changes: object = {}) =>
  ({ type, member: { name, endpoint, status: "alive", tags: {}, ...changes } }) as unknown as PoolEvent;

function run(bridge: Bridge, end: number): string[] {
  log = [];
  for (let i = 0; i < 200 && bridge.nextDeadline() <= end; i++) {
    now = Math.max(now, bridge.nextDeadline());
    bridge.handleTimeout(now);
  }
  now = end;
  return log;
}

beforeEach(() => {
  [now, log, notices] = [0, [], []];
  summary = { members: 5, failures: [], aggregates: [], regional: [] };
  members = ["m1", "m2"];
  known = undefined;
  state = { aliveAbove: 4, canBridge: ["m1"], hasAggregates: false, informedAt: Number.NEGATIVE_INFINITY };
});

test("the first bridge informs its zone after three seconds, and repeats that ever more rarely", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  const lines = run(bridge, 400_000);
  expect(lines.slice(0, 3)).toEqual(["3000 zone 5", "3000 notice to m1,m2", "3000 own notice"]);
  const times = [5, 9, 17, 33, 65, 129, 193, 257, 321, 385];
  expect(lines.slice(3)).toEqual(times.flatMap((s) => [`${s}000 notice to m1,m2`, `${s}000 own notice`]));
  expect(notices[0]).toMatchObject({ zones: 1, members: 5, eventTime: 77 });
});

test("failures are reported after half a second, other changes after five", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  run(bridge, 10_000);
  summary = { ...summary, members: 6 };
  bridge.touch(10_000);
  // The latest notice was at 9 s.
  expect(run(bridge, 14_500)).toEqual(["10000 zone 6", "14000 notice to m1,m2", "14000 own notice"]);
  bridge.onUpperEvent(event("member-join", "x.us"), 14_500);
  const bytes = encodeSummary({ ...summary, failures: [failure] });
  expect(
    bridge.onUpperEvent({ type: "node-change", key: "zone", owner: "x.us", after: bytes } as unknown as PoolEvent, now),
  ).toBe(true);
  expect(run(bridge, 15_000)).toEqual(["14500 notice to m1,m2", "14500 own notice"]);
  expect(notices.at(-1)).toMatchObject({ zones: 2, members: 12, failures: [{ zone: "us", name: "x" }] });
});

test("in large zones notices are rarer: one for each member in a millisecond", () => {
  members = Array.from({ length: 8000 }, (_, i) => `m${i}`);
  const bridge = bridgeOf();
  bridge.open(0);
  run(bridge, 3500);
  summary = { ...summary, members: 6 };
  bridge.touch(now);
  expect(run(bridge, 12_000).filter((line) => line.includes("own"))).toEqual(["11000 own notice"]);
});

test("new members get the present notice after a second, if they are still there", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  run(bridge, 20_000);
  bridge.onNewcomer("m2", 20_000);
  bridge.onNewcomer("gone", 20_900);
  expect(run(bridge, 30_000)).toEqual(["21000 notice to m2"]);
  bridge.touch(30_000);
  expect(run(bridge, 31_000)).toEqual([]);
});

test("another bridge is silent, and takes over when the first one fails", () => {
  const bridge = bridgeOf(colleague);
  bridge.onUpperEvent(event("member-join", own), 0);
  bridge.open(0);
  bridge.onNewcomer("m1", 0);
  expect(run(bridge, 60_000)).toEqual([]);
  expect(bridge.colleagues).toEqual([own]);
  bridge.onUpperEvent(event("member-failed", own, { status: "failed" }), 60_000);
  expect(run(bridge, 61_000)).toEqual(["60000 zone 5", "60000 notice to m1,m2", "60000 own notice"]);
  // And again after it has been the second one for a while.
  bridge.onUpperEvent(event("member-join", own), 61_000);
  run(bridge, 70_000);
  bridge.onUpperEvent(event("member-reap", own), 70_000);
  expect(run(bridge, 70_100)).toEqual(["70000 zone 5", "70000 notice to m1,m2", "70000 own notice"]);
});

/** Names of a member that comes before this bridge in the order of its zone, and of one that comes after it. */
const [before, after] = [0, 1].map(
  (rank) => ["m1", "m2", "m3", "m4", "m5"].find((name) => rankOf(name, [own.slice(0, -3)], 0) === rank)!,
) as [string, string];

test.each([
  ["one of several chosen ones", 3, () => after, false, true],
  ["the only one", 1, () => after, false, false],
  ["one in addition to the chosen one", 1, () => before, false, true],
  ["one of two in the list", 0, () => after, true, true],
  ["the only one in the list", 0, () => after, false, false],
])("a bridge that has lost its link informs no member if it is %s", (_, bridges, other, wasAbove, isSilent) => {
  state = { ...state, aliveAbove: 1, canBridge: [other()] };
  const bridge = bridgeOf(own, bridges);
  if (wasAbove) bridge.onUpperEvent(event("member-failed", `${other()}.eu`, { status: "failed" }), 0);
  bridge.open(0);
  expect(run(bridge, 10_000).length === 0).toBe(isSilent);
  // The other one has ended.
  state.canBridge = [];
  bridge.touch(10_000);
  expect(run(bridge, 10_100).length > 0).toBe(isSilent);
});

test("a bridge without a link informs its zone if no other one does", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  run(bridge, 5000);
  state.aliveAbove = 1;
  bridge.onUpperEvent(event("member-failed", "x.us", { status: "failed" }), 6000);
  expect(run(bridge, 100_000)).toEqual([]);
  state.informedAt = 100_000;
  expect(run(bridge, 355_999)).toEqual([]);
  expect(run(bridge, 356_000)).toHaveLength(3);
  expect(notices.at(-1)).toMatchObject({ zones: 1, lost: ["us"] });
});

test("all versions agree on the first bridge of a zone", () => {
  const names = ["a.eu", "b.eu", "c.eu", "d.eu", "e.eu", "f.eu"];
  const first = names.filter((name) => {
    now = 0;
    const bridge = bridgeOf(name);
    for (const other of names) bridge.onUpperEvent(event("member-join", other), 0);
    bridge.open(0);
    return run(bridge, 3000).length > 0;
  });
  expect(first).toEqual(["d.eu"]);
});

test("changes are collected for half a second, and aggregates are read every five", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  run(bridge, 3100);
  for (let i = 6; i < 9; i++) {
    summary = { ...summary, members: i };
    bridge.touch(3100 + i);
  }
  expect(run(bridge, 4000)).toEqual(["3500 zone 8"]);
  state.hasAggregates = true;
  summary = { ...summary, aggregates: [{ name: "load", count: 1, mean: 1, variance: 0, min: 1, max: 1, quality }] };
  expect(run(bridge, 8500).filter((line) => line.includes("zone"))).toEqual(["8000 zone 8"]);
});

test("aggregates for which a notice has no space are counted: more than eight, or with names that are too long", () => {
  const notesFor = (count: number, length: number) => {
    const one = { count: 1, mean: 1.5, variance: 0.1, min: 0.3, max: 1.7, quality };
    const aggregates = Array.from({ length: count }, (_, i) => ({ ...one, name: `${i}`.padEnd(length, "x") }));
    summary = { ...summary, aggregates, regional: aggregates };
    now = 0;
    const bridge = bridgeOf(own, 3, "west");
    bridge.open(0);
    return run(bridge, 100_000).filter((line) => line.includes("too many"));
  };
  expect([notesFor(8, 10), notesFor(9, 10), notesFor(8, 64)]).toEqual([
    [],
    ["3000 2 aggregates too many"],
    ["3000 6 aggregates too many"],
  ]);
});

test("a malformed summary is refused; other keys, deletions and unknown zones are not", () => {
  const bridge = bridgeOf();
  const change = (key: string, owner: string, after: Uint8Array | null) =>
    bridge.onUpperEvent({ type: "node-change", key, owner, after } as unknown as PoolEvent, 0);
  bridge.onUpperEvent(event("member-join", "x.us"), 0);
  const wrong = Uint8Array.of(0xc1);
  expect([change("zone", "x.us", wrong), change("other", "x.us", wrong), change("zone", "x.us", null)]).toEqual([
    false,
    true,
    true,
  ]);
  expect(change("zone", "x.asia", wrong)).toBe(true);
});

test("queries for the region go to its zones, and nowhere without a region", () => {
  const bridge = bridgeOf();
  for (const [name, region] of [
    ["x.us", "west"],
    ["x.asia", "east"],
  ])
    bridge.onUpperEvent(event("member-join", name!, { tags: { region } }), 0);
  expect([bridge.otherZones("all"), bridge.otherZones("region")]).toEqual([["x.us", "x.asia"], []]);
});

test("a bridge that returns has its summary from before", () => {
  const bridge = bridgeOf();
  bridge.open(0);
  known = encodeSummary({ ...summary, members: 40 });
  bridge.onUpperEvent(event("member-join", "x.us"), 0);
  run(bridge, 4000);
  expect(notices[0]).toMatchObject({ zones: 2, members: 45 });
});

test("notices are tentative until the bridge has inherited a definite one", () => {
  const bridge = bridgeOf();
  bridge.open(now);
  const nextNotice = () => {
    notices = [];
    while (notices.length === 0 && now < 60_000) run(bridge, now + 100);
    return notices[0]!;
  };
  const first = nextNotice();
  expect(first.isTentative).toBe(true);
  bridge.inherit({ ...first, isTentative: false }, now);
  expect(nextNotice().isTentative).toBeFalsy();
});
