/** How a bridge finds out what other zones hold, and how long publishers wait for them. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Feed } from "./feed.ts";
import { firstFor, Relay } from "./relay.ts";
import { zoneIn } from "./types.ts";

/** A bridge with one sender in its zone, and what it sends until a time. */
function setUp(bridges: string[] = [], isNew = false) {
  const sent: [at: number, what: string][] = [];
  let now = 0;
  const feed = new Feed("s.home", 3, 0);
  const note = (what: string) => (to: string) => void sent.push([now, `${what} ${to}`]);
  const context = {
    rng: new Rng(1),
    zoneOf: zoneIn,
    greet: note("greet"),
    compare: note("compare"),
    report: (to: string, feeds: readonly Feed[]) => note(`report ${feeds.length} to`)(to),
    feeds: () => [feed],
  };
  const relay = new Relay(context, bridges, isNew, 0);
  const run = (end: number) => {
    for (now = relay.nextDeadline(); now <= end; now = relay.nextDeadline()) relay.handleTimeout(now);
    now = end;
    return sent.splice(0);
  };
  const publish = (count: number, at: number) => {
    const { last } = feed;
    for (let seq = last + 1; seq <= last + count; seq++)
      feed.add(seq, { seq, isEnd: true, bytes: new Uint8Array(1) }, at);
    relay.touch(at);
  };
  const holds = (name: string, last: number, generation = 3) =>
    relay.onPosition(name, feed, { sender: feed.sender, generation, first: 1, last, seq: last, next: 0 });
  return { relay, feed, run, publish, holds };
}

test("bridges of other zones are greeted until they answer: often at first, then seldom", () => {
  const { relay, run } = setUp(["b.us"]);
  expect(run(10_000).map(([at]) => at)).toEqual([0, 300, 600, 900, 1200, 1500, 1800, 2100, 2400, 2700, 3000, 8000]);
  relay.onBridge("c.us", 10_000);
  expect(run(10_000)).toEqual([
    [10_000, "greet b.us"],
    [10_000, "greet c.us"],
  ]);
  relay.onBridgeGone("b.us");
  relay.onAnswer("c.us", false, 10_000);
  expect(run(100_000)).toEqual([]);
  expect([relay.receivers("s.home"), relay.nextDeadline()]).toEqual([[], Number.POSITIVE_INFINITY]);
});

test("publishers wait for the zone that has the least, for ten seconds at most", () => {
  const { relay, feed, publish, holds } = setUp(["b.us", "c.us", "d.asia"]);
  publish(4, 100);
  expect(relay.passed(feed, 100)).toBe(0);
  for (const name of ["b.us", "c.us", "d.asia"]) relay.onAnswer(name, true, 100);
  holds("b.us", 2);
  holds("c.us", 3);
  holds("d.asia", 4);
  expect(relay.passed(feed, 100)).toBe(3);
  // What a bridge holds of another process does not count, nor does this bridge know of senders that another one serves.
  holds("c.us", 4, 2);
  expect([relay.passed(feed, 100), relay.passed(feed, 100, false)]).toEqual([3, 0]);
  // A bridge that greets has restarted, and holds nothing.
  relay.onHello("c.us", 100);
  expect(relay.passed(feed, 100)).toBe(2);
  expect([relay.passed(feed, 10_100), relay.passed(feed, 10_101)]).toEqual([2, 4]);
  relay.onBridgeGone("b.us");
  relay.onBridgeGone("c.us");
  expect(relay.passed(feed, 200)).toBe(4);
});

test("a new bridge waits three seconds for the first answers, if there may be other zones", () => {
  const passedAt = (...options: Parameters<typeof setUp>) => {
    const { relay, feed, publish } = setUp(...options);
    publish(1, 0);
    return [0, 2999, 3000].map((at) => relay.passed(feed, at));
  };
  expect([passedAt([], false), passedAt([], true), passedAt(["b.us"], false)]).toEqual([
    [1, 1, 1],
    [0, 0, 1],
    [0, 0, 1],
  ]);
  // The publishers go on at that time, although no other zone has answered.
  expect(setUp([], true).run(5000)).toEqual([]);
  const { relay } = setUp([], true);
  relay.handleTimeout(0);
  expect(relay.nextDeadline()).toBe(3000);
});

test("zones that lack messages get reports at growing intervals, and each change is followed by comparisons", () => {
  const { relay, run, publish, holds } = setUp();
  relay.onAnswer("b.us", true, 0);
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
  expect(relay.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

test("a sender's messages go to one bridge of each zone, always the same, and those of many senders to all bridges", () => {
  const { relay } = setUp();
  const bridges = ["a.us", "b.us", "c.us", "d.asia"];
  for (const name of bridges) relay.onAnswer(name, true, 0);
  const receivers = Array.from({ length: 60 }, (_, i) => relay.receivers(`s${i}.home`));
  expect(receivers.every((names) => names.map(zoneIn).join() === "us,asia")).toBe(true);
  expect(relay.receivers("s1.home")).toEqual(receivers[1]);
  expect(new Set(receivers.flat())).toEqual(new Set(bridges));
  // Members that learn of the bridges in another order agree.
  expect(firstFor("s", bridges)).toBe(firstFor("s", [...bridges].reverse()));
  expect(firstFor("s", [])).toBeUndefined();
});

test("comparisons reach every bridge of every zone in time", () => {
  const { relay, run } = setUp();
  const bridges = ["a.us", "b.us", "c.asia", "d.asia"];
  for (const name of bridges) relay.onAnswer(name, true, 0);
  const compared = new Set(run(200_000).map(([, what]) => what));
  expect([...compared].sort()).toEqual(bridges.map((name) => `compare ${name}`));
});
