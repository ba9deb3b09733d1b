/** How long a node with the default settings waits and remembers, and how much it keeps. */
import { type MemberView, Rng } from "@hearsay/core";
import { Writer } from "@hearsay/wire";
import { expect, it } from "vitest";
import { EventCoalescer, MemberCoalescer } from "./events/coalesce.ts";
import { EventBuffer } from "./events/event-buffer.ts";
import { EventTimes } from "./events/event-times.ts";
import { RecentMessages } from "./events/recent-messages.ts";
import { encodeJoin, encodeQuery, encodeUserEvent } from "./model/encode.ts";
import { LamportClock } from "./model/lamport.ts";
import { Peers } from "./model/peers.ts";
import { Filters } from "./queries/filters.ts";
import { bufferedEvent } from "./testing/events.ts";
import { Solo } from "./testing/solo.ts";

const hour = 3_600_000;
const from = { address: "10.0.0.2", port: 7946 };

it("a leave that no member acknowledges takes five seconds for each of its messages, and one more", () => {
  const solo = new Solo({}, { retransmitMult: 100 });
  solo.meet(2);
  solo.act((serf, now) => serf.leave(now));
  const hasLeft = () => solo.events.some(({ type }) => type === "left-pool");
  solo.advance(10_999);
  expect(hasLeft()).toBe(false);
  solo.advance(1);
  expect(hasLeft()).toBe(true);
});

it("members that failed or left are kept for a day, and an intent about an unknown name for five minutes", () => {
  const solo = new Solo();
  for (const host of [2, 3, 4]) solo.meet(host);
  solo.lose(3);
  solo.act((serf, now) => serf.forceLeave("n4", false, now));
  solo.lose(4);
  solo.receive(encodeJoin({ lTime: 9, node: "unknown" }));
  const known = () => [
    solo.serf.member("n3")?.status,
    solo.serf.member("n4")?.status,
    solo.serf.inspect().recentIntents,
  ];
  // Expired data is removed every 15 s.
  solo.advance(300_000);
  expect(known()).toEqual(["failed", "left", 1]);
  solo.advance(15_000);
  expect(known()).toEqual(["failed", "left", 0]);
  solo.advance(24 * hour - 315_000 - 1);
  expect(known()).toEqual(["failed", "left", 0]);
  solo.advance(15_001);
  expect(known()).toEqual([undefined, undefined, 0]);
});

it("a member that returns within a minute after its failure counts as flapping", () => {
  const flapsAfter = (ms: number) => {
    const solo = new Solo();
    solo.meet(2);
    solo.lose(2);
    solo.advance(ms);
    solo.meet(2, { incarnation: 2 });
    return solo.serf.stats().flaps;
  };
  expect([flapsAfter(59_999), flapsAfter(60_000)]).toEqual([1, 0]);
});

it("8 KiB of user events are gossiped at a time, and 64 KiB wait", () => {
  const solo = new Solo();
  solo.meet(2);
  const event = { name: "x", payload: new Uint8Array(400), coalesce: false };
  const { length } = encodeUserEvent({ ...event, lTime: 1 });
  const send = () => solo.serf.userEvent(event.name, event.payload, false, 0);
  const most = Math.floor(8192 / length) + Math.floor(65_536 / length);
  for (let i = 0; i < most; i++) send();
  expect(send).toThrow("the queue of outgoing user events is full");
});

it("the age of the oldest message in each queue", () => {
  const solo = new Solo();
  const commands = [
    () => solo.serf.joined(solo.now),
    () => solo.serf.query({ name: "q", payload: null, timeoutMs: 60_000 }, solo.now),
    () => solo.serf.userEvent("e", null, false, solo.now),
  ];
  for (const command of [...commands, ...commands]) {
    solo.now += 1000;
    command();
  }
  // The alive message of this node waits since its start.
  const ages = { memberQueue: 6000, intentQueue: 5000, queryQueue: 4000, eventQueue: 3000 };
  expect(solo.serf.queueAgesMs(solo.now)).toEqual(ages);
});

it("a window of coalesced events is due with 4096 of them", () => {
  const settings = { quantumMs: 3000, quietMs: 1000 };
  const members = new MemberCoalescer<number>(settings, { self: "me", endpointOf: String });
  const events = new EventCoalescer(settings);
  const add = (i: number) => {
    members.add("member-join", `n${i}`, i, 5);
    events.add({ name: `e${i}`, lTime: 1 }, 5);
    return [members.deadline, events.deadline];
  };
  for (let i = 1; i < 4095; i++) add(i);
  expect([add(4095), add(4096)]).toEqual([
    [1005, 1005],
    [5, 5],
  ]);
});

it("the event buffer holds 32,768 events of all times", () => {
  const buffer = new EventBuffer(512, 1e9);
  for (let i = 0; i < 65 * 512; i++) buffer.add(1 + Math.floor(i / 512), bufferedEvent(`e${i}`, null), 100);
  expect([buffer.length, buffer.slots()[0]!.lTime]).toEqual([32_768, 2]);
});

it("64 compiled patterns are kept, those that were used last", () => {
  /** Queries with as many different patterns in turn, until the budget for patterns is used up. */
  const judged = (patterns: number) => {
    const filters = new Filters();
    const filterOf = (i: number) =>
      new Writer()
        .byte(1)
        .value({ Expr: `^\\p{Lu}${i}`, Tag: "role" })
        .finish();
    const all = Array.from({ length: patterns }, (_, i) => filterOf(i));
    for (let i = 0; i < 1000; i++)
      if (filters.judge([all[i % patterns]!], "n1", { role: "" }, 0) === "unknown") return i;
    return 1000;
  };
  expect(judged(64)).toBe(1000);
  expect(judged(65)).toBeLessThan(200);
});

it("up to 2048 recent messages are recognised, none of more than 1400 bytes", () => {
  const recent = new RecentMessages();
  const sized = (bytes: number) => new Uint8Array(bytes).fill(3);
  for (const bytes of [1400, 1401]) recent.add(sized(bytes));
  expect([1400, 1401].map((bytes) => recent.has(sized(bytes)))).toEqual([true, false]);
  const messages = Array.from({ length: 20_000 }, (_, i) => Uint8Array.of(3, i & 255, i >> 8));
  for (const message of messages) recent.add(message);
  const known = messages.filter((message) => recent.has(message)).length;
  expect(known).toBeGreaterThan(1500);
  expect(known).toBeLessThanOrEqual(2048);
});

it("Lamport times are shared when 128 of 256 are used up", () => {
  const times = new EventTimes(new LamportClock());
  const used = Array.from({ length: 131 }, () => times.next(false, () => false, 0));
  expect(used).toEqual([...Array.from({ length: 129 }, (_, i) => i + 1), 129, 129]);
});

it("new queries through one member: 1024 at once, then half of what is left and of 512 a second", () => {
  const solo = new Solo();
  const query = { addr: Uint8Array.of(10, 0, 0, 2), port: 7946, sourceNode: "n2", filters: null, flags: 2 };
  const rest = { relayFactor: 0, timeoutNs: 0, name: "q", payload: null };
  const accepted = (lTime: number, now: number) => {
    let count = 0;
    const send = (id: number) => solo.serf.receive(encodeQuery({ lTime, id, ...query, ...rest }), from, now);
    while (send(count)) count++;
    return count;
  };
  expect([accepted(3, 0), accepted(4, 1000)]).toEqual([1024, 768]);
});

it("an event that has to wait must still fit a packet when the clock has moved", () => {
  const solo = new Solo({ serfConfig: { userEventSizeLimit: 9216 } });
  solo.meet(2);
  const overhead =
    encodeUserEvent({ lTime: 1, name: "x", payload: new Uint8Array(1000), coalesce: false }).length - 1000;
  const say = (bytes: number) => solo.serf.userEvent("x", new Uint8Array(bytes - overhead), false, 0);
  expect(say(1395)).toBe(1);
  for (let i = 0; i < 5; i++) say(1300);
  expect(say(1300)).toBeUndefined();
  // Four more bytes for a later Lamport time.
  expect(() => say(1392)).toThrow("encoded user event of 1396 bytes exceeds the packet limit of 1395 bytes");
  expect(say(1391)).toBeUndefined();
});

it("at most 64 members are looked at to find some for a message", () => {
  const member = { endpoint: { address: "10.0.0.1", port: 7946 } } as MemberView;
  const all = Array.from({ length: 500 }, (_, i) => ({ ...member, name: `n${i}` }));
  const peers = new Peers({ members: () => all, member: (name) => ({ ...member, name }) });
  const seen = new Set<string>();
  expect(peers.pick(3, new Rng(1), ({ name }) => !seen.add(name), 0)).toEqual([]);
  expect(seen.size).toBe(64);
});
