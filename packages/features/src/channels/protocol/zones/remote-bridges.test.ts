/** How a bridge finds out what other zones hold, and how long publishers wait for them. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { SenderLog } from "../model/sender-log.ts";
import { zoneIn } from "../model/types.ts";
import { firstFor, RemoteBridges } from "./remote-bridges.ts";

/** A bridge with one sender in its zone, and what it sends until a time. */
function setUp(bridges: string[] = [], isNew = false) {
  const sent: [at: number, what: string][] = [];
  let now = 0;
  const log = new SenderLog("s.home", 3, 0);
  const note = (what: string) => (to: string) => void sent.push([now, `${what} ${to}`]);
  const context = {
    rng: new Rng(1),
    greet: note("greet"),
    compare: note("compare"),
    report: (to: string, logs: readonly SenderLog[]) => note(`report ${logs.length} to`)(to),
    logs: () => [log],
    hasMessages: () => log.last > 0,
    areStable: () => false,
  };
  const remote = new RemoteBridges(context, bridges, isNew, 0);
  const run = (end: number) => {
    for (now = remote.nextDeadline(); now <= end; now = remote.nextDeadline()) remote.handleTimeout(now);
    now = end;
    return sent.splice(0);
  };
  const publish = (count: number, at: number) => {
    const { last } = log;
    for (let seq = last + 1; seq <= last + count; seq++)
      log.add(seq, { seq, isEnd: true, bytes: new Uint8Array(1) }, at);
    remote.touch(at);
  };
  const holds = (name: string, last: number, generation = 3) =>
    remote.onPosition(name, log, { sender: log.sender, generation, first: 1, last, seq: last, next: 0 });
  return { remote, log, run, publish, holds };
}

test("bridges of other zones are greeted until they answer: often at first, then seldom", () => {
  const { remote, run } = setUp(["b.us"]);
  expect(run(10_000).map(([at]) => at)).toEqual([0, 300, 600, 900, 1200, 1500, 1800, 2100, 2400, 2700, 3000, 8000]);
  remote.onBridge("c.us", 10_000);
  expect(run(10_000)).toEqual([
    [10_000, "greet b.us"],
    [10_000, "greet c.us"],
  ]);
  remote.onBridgeGone("b.us");
  remote.onAnswer("c.us", false, 10_000);
  expect(run(100_000)).toEqual([]);
  expect([remote.receivers("s.home"), remote.nextDeadline()]).toEqual([[], Number.POSITIVE_INFINITY]);
});

test("publishers wait for the zone that has the least, for ten seconds at most", () => {
  const { remote, log, publish, holds } = setUp(["b.us", "c.us", "d.asia"]);
  publish(4, 100);
  expect(remote.passed(log, 100)).toBe(0);
  for (const name of ["b.us", "c.us", "d.asia"]) remote.onAnswer(name, true, 100);
  holds("b.us", 2);
  holds("c.us", 3);
  holds("d.asia", 4);
  expect(remote.passed(log, 100)).toBe(3);
  // What a bridge holds of another process does not count, nor does this bridge know of senders that another one serves.
  holds("c.us", 4, 2);
  expect([remote.passed(log, 100), remote.passed(log, 100, false)]).toEqual([3, 0]);
  // A bridge that greets has restarted, and holds nothing.
  remote.onHello("c.us", 100);
  expect(remote.passed(log, 100)).toBe(2);
  expect([remote.passed(log, 10_100), remote.passed(log, 10_101)]).toEqual([2, 4]);
  remote.onBridgeGone("b.us");
  remote.onBridgeGone("c.us");
  expect(remote.passed(log, 200)).toBe(4);
});

test("a new bridge waits three seconds for the first answers, if there may be other zones", () => {
  const passedAt = (...options: Parameters<typeof setUp>) => {
    const { remote, log, publish } = setUp(...options);
    publish(1, 0);
    return [0, 2999, 3000].map((at) => remote.passed(log, at));
  };
  expect([passedAt([], false), passedAt([], true), passedAt(["b.us"], false)]).toEqual([
    [1, 1, 1],
    [0, 0, 1],
    [0, 0, 1],
  ]);
  // The publishers go on at that time, although no other zone has answered.
  expect(setUp([], true).run(5000)).toEqual([]);
  const { remote } = setUp([], true);
  remote.handleTimeout(0);
  expect(remote.nextDeadline()).toBe(3000);
});

test("zones that lack messages get reports at growing intervals, and each change is followed by comparisons", () => {
  const { remote, run, publish, holds } = setUp();
  remote.onAnswer("b.us", true, 0);
  // One comparison is for the new bridge, and one for its zone.
  expect(run(0)).toEqual([
    [0, "compare b.us"],
    [0, "compare b.us"],
  ]);
  run(1000);
  publish(1, 1000);
  const reports = run(60_000).filter(([, what]) => what === "report 1 to b.us");
  const pauses = reports.slice(1).map(([at], i) => at - reports[i]![0]);
  expect(reports[0]![0]).toBeLessThan(1400);
  for (const [i, mean] of [300, 600, 1200, 2400, 4800, 5000, 5000].entries())
    expect(Math.abs(pauses[i]! / mean - 1)).toBeLessThanOrEqual(0.21);
  holds("b.us", 1);
  const compared = run(200_000);
  expect(compared.every(([, what]) => what === "compare b.us")).toBe(true);
  expect(compared.length).toBeGreaterThan(3);
  // Nothing has changed for 90 seconds.
  expect(compared.at(-1)![0]).toBeLessThan(97_000);
  expect(remote.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a bridge that gets messages just after the first comparison repeats it while subscribers wait for them", () => {
  const { remote, log, run } = setUp();
  for (const name of ["b.us", "c.asia"]) remote.onAnswer(name, true, 0);
  run(5);
  log.add(1, { seq: 1, isEnd: true, bytes: new Uint8Array(1) }, 5);
  const compared = run(1200).flatMap(([, what]) => (what.startsWith("compare") ? what : []));
  expect(compared).toEqual(["compare b.us", "compare c.asia", "compare b.us", "compare c.asia"]);
});

test("a sender's messages go to one bridge of each zone, always the same, and those of many senders to all bridges", () => {
  const { remote } = setUp();
  const bridges = ["a.us", "b.us", "c.us", "d.asia"];
  for (const name of bridges) remote.onAnswer(name, true, 0);
  const receivers = Array.from({ length: 60 }, (_, i) => remote.receivers(`s${i}.home`));
  expect(receivers.every((names) => names.map(zoneIn).join() === "us,asia")).toBe(true);
  expect(remote.receivers("s1.home")).toEqual(receivers[1]);
  expect(new Set(receivers.flat())).toEqual(new Set(bridges));
  // Members that learn of the bridges in another order agree.
  expect(firstFor("s", bridges)).toBe(firstFor("s", [...bridges].reverse()));
  expect(firstFor("s", [])).toBeUndefined();
});

test("comparisons reach every bridge of every zone in time", () => {
  const { remote, run } = setUp();
  const bridges = ["a.us", "b.us", "c.asia", "d.asia"];
  for (const name of bridges) remote.onAnswer(name, true, 0);
  const compared = new Set(run(200_000).map(([, what]) => what));
  expect([...compared].sort()).toEqual(bridges.map((name) => `compare ${name}`));
});
