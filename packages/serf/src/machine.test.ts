/** Calls that the Serf machine passes on to the failure detector or to its parts, and the times of its wake-ups. */
import { encodeUtf8 } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { LeaveSequence } from "./membership/leave.ts";
import { SerfType } from "./model/messages.ts";
import { Solo } from "./testing/solo.ts";

const maxOpenQueries = 1024;
const typesOf = (solo: Solo) => solo.events.map(({ type }) => type).filter((type) => type !== "evidence");

it("a new address is reported and announced at once", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.clear();
  solo.serf.setAddress(Uint8Array.of(10, 0, 0, 77), 1000);
  for (let event = solo.serf.pollEvent(); event; event = solo.serf.pollEvent()) solo.events.push(event);
  expect(typesOf(solo)).toEqual(["member-update"]);
  expect(solo.serf.local().endpoint).toEqual({ address: "10.0.0.77", port: 7946 });
});

it.each<[string, string, (serf: Solo["serf"]) => unknown]>([
  ["new tags", "member-update", (serf) => serf.setTags({ role: "db" }, 0)],
  ["an accusation", "member-suspect", (serf) => serf.accuse("n2", { phi: 9, silentMs: 1 }, 0)],
  ["a report of others", "member-failed", (serf) => serf.reportObserved("n2", 1, true, 0)],
  [
    "a proven claim",
    "member-failed",
    (serf) => serf.applyProven({ type: 5, incarnation: 1, node: "n2", from: "n2" }, 0),
  ],
])("%s has the event %s at once", (_, type, call) => {
  const solo = new Solo();
  for (const host of [2, 3]) solo.meet(host);
  solo.clear();
  call(solo.serf);
  for (let event = solo.serf.pollEvent(); event; event = solo.serf.pollEvent()) solo.events.push(event);
  expect(typesOf(solo)).toEqual([type]);
});

it.each(["intent", "linger"])("a leave in the phase %s ends at once when the last other member goes", (phase) => {
  const solo = new Solo();
  solo.meet(2);
  solo.act((serf, now) => serf.leave(now));
  while (solo.serf.leavePhase !== phase) solo.advance(10);
  solo.clear();
  solo.lose(2, true);
  expect(typesOf(solo)).toContain("left-pool");
});

it("without others, a member is declared left at once", () => {
  const solo = new Solo();
  const ids = ["n2", "n3"].map((name) => solo.act((serf, now) => serf.forceLeave(name, false, now)));
  expect(solo.events).toEqual(ids.map((id) => ({ type: "broadcast-done", id })));
  expect(new Set(ids).size).toBe(2);
});

it("an unhealthy node answers no pings, and refutes when it is healthy again", () => {
  const solo = new Solo();
  const codec = solo.codec;
  const accuse = () =>
    solo.serf.handlePacket(
      { address: "10.0.0.2", port: 7946 },
      codec.encode({ type: 3, incarnation: 1, node: "n1", from: "n2" }),
      solo.now,
    );
  solo.serf.setHealthy(false);
  solo.ping();
  accuse();
  expect([solo.acks, solo.serf.local().incarnation]).toEqual([[], 1]);
  solo.serf.setHealthy(true);
  expect(solo.serf.pollEvent()).toMatchObject({ type: "evidence", evidence: { type: "refuted" } });
  solo.ping();
  expect([solo.acks.length, solo.serf.local().incarnation]).toEqual([1, 2]);
});

it("a ping that the system refuses to send is counted, and reported with the reason", () => {
  const solo = new Solo({}, { probeIntervalMs: 1000 });
  solo.meet(2);
  while (solo.pings.length === 0) solo.advance(100);
  solo.clear();
  solo.serf.handleSendFailure({ address: "10.0.0.2", port: 7946 }, solo.now, "no route to host");
  const evidence = { type: "ping-unanswered", sendError: "no route to host" };
  expect(solo.serf.pollEvent()).toMatchObject({ type: "evidence", name: "n2", evidence });
  expect(solo.serf.swim.counters.sendFailures).toBe(1);
});

it("the watcher of the member list hears of each change, and of nothing else", () => {
  const solo = new Solo();
  const namesAfter = (act: () => void) => {
    const names = new Set<string>();
    solo.serf.watchMembers((name) => names.add(name));
    act();
    return [...names];
  };
  const changes = [
    () => solo.meet(2),
    () => solo.meet(2, { incarnation: 2 }),
    () => solo.act((serf, now) => serf.accuse("n2", { phi: 9, silentMs: 1 }, now)),
    () => solo.act((serf, now) => serf.forceLeave("n2", false, now)),
    () => solo.act((serf, now) => serf.reportObserved("n2", 2, true, now)),
    () => solo.act((serf, now) => serf.forceLeave("n2", true, now)),
  ];
  expect(changes.map(namesAfter)).toEqual(changes.map(() => ["n2"]));
  expect([() => solo.advance(5000), () => solo.meet(2, { incarnation: 0 })].map(namesAfter)).toEqual([[], []]);
});

describe("the latest time for a wake-up", () => {
  const times = (solo: Solo) => [solo.serf.nextDeadline(), solo.serf.latestDeadline()];

  it("is a second later for the removal of old members, and the same for the end of a query or a leave", () => {
    const solo = new Solo({}, { gossipIntervalMs: 0 });
    solo.advance(1000);
    expect(times(solo)).toEqual([15_000, 16_000]);
    solo.act((serf, now) => serf.query({ name: "load", payload: null, timeoutMs: 700 }, now));
    expect(times(solo)).toEqual([1700, 1700]);
    const leaving = new Solo({}, { gossipIntervalMs: 0 });
    leaving.meet(2);
    leaving.act((serf, now) => serf.leave(now));
    expect(times(leaving)).toEqual([5000, 5000]);
  });

  it("is that of the first of several removals", () => {
    const solo = new Solo({}, { gossipIntervalMs: 0 });
    for (const host of [3, 4]) solo.meet(host);
    for (const host of [3, 4]) {
      solo.act((serf, now) => serf.forceLeave(`n${host}`, true, now));
      solo.advance(100);
    }
    expect(times(solo)).toEqual([6000, 6000]);
  });

  it("is the same for the removal of a member that has to leave, which then happens", () => {
    const solo = new Solo({}, { gossipIntervalMs: 0 });
    solo.meet(3);
    solo.act((serf, now) => serf.forceLeave("n3", true, now));
    expect(times(solo)).toEqual([6000, 6000]);
    solo.lose(3, true);
    solo.clear();
    solo.advance(5999);
    expect([solo.serf.member("n3")?.status, typesOf(solo)]).toEqual(["left", []]);
    solo.advance(1);
    expect([solo.serf.member("n3"), typesOf(solo)]).toEqual([undefined, ["member-reap"]]);
  });
});

it("a node without coordinates has reset none", () => {
  expect(new Solo({ coordinates: false }).serf.stats().coordinateResets).toBe(0);
});

it("a name conflict causes no vote and no exception while too many queries are open", () => {
  const solo = new Solo();
  for (let i = 0; i < maxOpenQueries; i++) solo.serf.query({ name: "q", payload: encodeUtf8(String(i)) }, 0);
  solo.drain();
  solo.clear();
  solo.meet(9, { node: "n1", incarnation: 5 });
  solo.pong(9);
  expect(typesOf(solo)).toEqual(["conflict"]);
  solo.advance(200);
  expect(solo.distinct(SerfType.query)).toEqual([]);
});

it("a leaving node does not linger once all other members have gone", () => {
  const log: string[] = [];
  const actions = { broadcast: () => 7, hasUnsentEvents: () => false, leaveDetector: () => {} };
  const leave = new LeaveSequence({ ...actions, onLeft: () => log.push("left") }, 5000, 1000);
  leave.begin(Uint8Array.of(1), () => true, false, 0);
  leave.onBroadcastDone(7, 100);
  leave.onDetectorLeft(200);
  expect([leave.phase, log]).toEqual(["linger", []]);
  leave.onAlone(300);
  expect([leave.phase, leave.deadline, log]).toEqual(["done", Number.POSITIVE_INFINITY, ["left"]]);
});
