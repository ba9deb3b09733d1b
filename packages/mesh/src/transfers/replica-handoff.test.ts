/** When a leaving node asks which member, until one has everything. The data themselves: `tests/state/graceful-leave.full.test.ts`. */
import { Lateness } from "@hearsay/core";
import { beforeEach, expect, it } from "vitest";
import type { HeldData } from "../model/extension.ts";
import type { CapablePeer } from "../peers/capable-peers.ts";
import { ReplicaHandoff } from "./replica-handoff.ts";

const peer = (name: string): CapablePeer => ({ name, endpoint: { address: name, port: 1 }, can: "", alive: true });
let candidates: CapablePeer[];
let asked: string[];
let hailed: string[];
/** The members that have the keys, and those that have the counters. */
let held: { state: string[]; counters: string[] };
let handoff: ReplicaHandoff;

beforeEach(() => {
  candidates = ["a", "b"].map(peer);
  asked = [];
  hailed = [];
  held = { state: [], counters: [] };
  let to = "";
  const state = {
    beginLeaving: () => asked.push("state"),
    handOff: ({ name }: CapablePeer) => {
      to = name;
    },
    askHandoff: () => asked.push(to),
    holdsAnything: true,
    hail: ({ name }: CapablePeer) => hailed.push(name),
    get isHandedOff() {
      return held.state.includes(to);
    },
  };
  const counters = {
    beginLeaving: () => asked.push("counters"),
    handOff: ({ name }: CapablePeer) => expect(name).toBe(to),
    askHandoff: () => {},
    get isHandedOff() {
      return held.counters.includes(to);
    },
  };
  const heirs = { living: () => candidates, areExpected: () => false, roundTripMs: () => 10, dial() {} };
  handoff = new ReplicaHandoff([state, counters] as unknown as HeldData[], heirs, new Lateness());
});

/** Runs all deadlines up to `end`. Returns the members asked, with the time of the first request to each. */
function run(end: number): string[] {
  const lines: string[] = [];
  while (handoff.nextDeadline() <= end) {
    const now = handoff.nextDeadline();
    handoff.handleTimeout(now);
    if (!lines.at(-1)?.startsWith(asked.at(-1)!)) lines.push(`${asked.at(-1)} ${now}`);
  }
  return lines;
}

it("asks every 50 ms until two members have the keys and the counters", () => {
  handoff.start(0);
  expect([asked, handoff.hasPeer]).toEqual([["state", "counters", "a"], true]);
  run(100);
  expect(asked.slice(2)).toEqual(["a", "a", "a"]);
  held.state = ["a", "b"];
  expect([handoff.isDone, handoff.isOver(100)]).toEqual([false, false]);
  held.counters = ["a"];
  expect([handoff.isDone, handoff.isOver(100), asked.at(-1)]).toEqual([true, false, "b"]);
  held.counters = ["a", "b"];
  expect([handoff.isDone, handoff.isOver(100), handoff.nextDeadline()]).toEqual([true, true, Number.POSITIVE_INFINITY]);
});

it("asks several members for the second copy, and gives up after 300 ms and four round trips", () => {
  candidates = ["a", "b", "c", "d"].map(peer);
  held = { state: ["a"], counters: ["a"] };
  handoff.start(0);
  expect(handoff.isOver(0)).toBe(false);
  run(50);
  expect([asked.at(-1), hailed]).toEqual(["b", ["c", "d"]]);
  handoff.onAnswer("d", 60);
  run(100);
  expect([asked.at(-1), handoff.isOver(339), handoff.isOver(340), handoff.isDone]).toEqual(["d", false, true, true]);
  expect([handoff.receiver, handoff.nextDeadline()]).toEqual(["a", Number.POSITIVE_INFINITY]);
});

it.each(["fails", "restarts"])("is not done if the first member %s before the second one has confirmed", (end) => {
  held = { state: ["a"], counters: ["a"] };
  handoff.start(0);
  handoff.isOver(0);
  if (end === "fails") candidates = [peer("b")];
  else handoff.onRestart("a", 10);
  expect([handoff.isOver(1000), handoff.isDone, handoff.receiver]).toEqual([false, false, "b"]);
});

it("tries another member after 300 ms without an answer, then after 600 ms", () => {
  handoff.start(0);
  expect(run(2200)).toEqual(["a 50", "b 300", "a 900", "b 2100"]);
});

it("stays with a member that answers", () => {
  handoff.start(0);
  for (let now = 250; now < 2000; now += 250) {
    expect(run(now).at(-1) ?? "a").toMatch(/^a/);
    handoff.onAnswer("a", now);
    handoff.onAnswer("b", now);
  }
});

it("does not blame a member for a pause of this process", () => {
  handoff.start(0);
  for (const now of [5000, 5050]) handoff.handleTimeout(now);
  expect(asked.at(-1)).toBe("a");
  handoff.handleTimeout(5100);
  expect(asked.at(-1)).toBe("a");
  handoff.handleTimeout(5150);
  expect(asked.at(-1)).toBe("b");
});

it("goes on with another member when the present one leaves, and is over without any", () => {
  handoff.start(0);
  candidates = [peer("b")];
  expect(handoff.isOver(10)).toBe(false);
  expect(asked.at(-1)).toBe("b");
  candidates = [];
  expect([handoff.isOver(20), handoff.isDone, handoff.hasPeer]).toEqual([true, false, false]);
  expect(handoff.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

it("does not ask a member again that is leaving now", () => {
  handoff.start(0);
  candidates = [peer("b")];
  handoff.handleTimeout(10);
  expect(asked.at(-1)).toBe("b");
});

it("is over at once in a pool without capable members", () => {
  candidates = [];
  handoff.start(0);
  expect([handoff.isOver(0), handoff.hasPeer]).toEqual([true, false]);
});

it("begins again after a restart of the receiver, with another member if there is one", () => {
  handoff.start(0);
  handoff.onRestart("b", 10);
  expect([handoff.receiver, handoff.progressAt(10)]).toEqual(["a", 0]);
  handoff.onRestart("a", 20);
  expect([asked.at(-1), handoff.progressAt(20)]).toEqual(["b", 20]);
});

it("gives up at the fourth restart of a receiver, whatever the earlier process has confirmed", () => {
  candidates = [peer("a")];
  handoff.start(0);
  for (const now of [10, 20, 30]) handoff.onRestart("a", now);
  expect([handoff.isOver(30), handoff.isPending]).toEqual([false, true]);
  held = { state: ["a"], counters: ["a"] };
  handoff.onRestart("a", 40);
  expect([handoff.isOver(40), handoff.isPending, handoff.isDone, handoff.hasPeer]).toEqual([true, false, false, true]);
  expect(handoff.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});

it("takes the new process of a leaving member for one that stays", () => {
  handoff.avoid("a");
  handoff.onRestart("a", 0);
  handoff.start(0);
  expect(handoff.receiver).toBe("a");
});
