/** Channels of two zones with one bridge each. Whole pools are in `sim/src/wide-channels.full.test.ts`. */

import type { ChannelEvent } from "@hearsay/features/channels/protocol/channels";
import { beforeEach, expect, test } from "vitest";
import { type LinkedMember, LinkedZones } from "../../packages/fleet/src/levels/protocol/testing/linked-zones.ts";
import { channelsIn, type WideChannels } from "../../packages/fleet/src/levels/protocol/testing/scope-calls.ts";

type Member = LinkedMember<WideChannels>;

let pool: LinkedZones<WideChannels>;
/** The member, and the type of its event or the sender and value of a message. */
let events: string[];
let a: Member;
let b: Member;
let bridge: Member;
let far: Member;

function onEvents(name: string, all: readonly ChannelEvent[]): void {
  events.push(
    ...all.map((event) => `${name} ${event.type === "channel-message" ? `${event.from}: ${event.value}` : event.type}`),
  );
  // The program answers within the event.
  for (const event of all)
    if (event.type === "channel-message" && event.value[0] === 1) publish(pool.members.get(name)!, 2);
}

beforeEach(() => {
  [pool, events] = [new LinkedZones(channelsIn), []];
  pool.onEvents = (name, all) => onEvents(name, all as ChannelEvent[]);
  [a, b, bridge, far] = pool.addAll(["a.eu", "b.eu", "bridge.eu", "x.us", "bridge.us"], "u") as [
    ...[Member, Member, Member, Member],
  ];
  pool.run(5000);
});

function subscribe({ protocol }: Member): void {
  protocol.subscribe("x", pool.now);
}

function publish({ protocol }: Member, value: number): void {
  protocol.publish("x", Uint8Array.of(value), pool.now);
}

test("a message reaches the subscribers of both zones once, and an answer within the event does, too", () => {
  for (const one of [b, far]) subscribe(one);
  pool.run(3000);
  events = [];
  publish(a, 1);
  pool.run(5000);
  const answers = ["b.eu b.eu: 2", "b.eu x.us: 2", "x.us b.eu: 2", "x.us x.us: 2"];
  const published = ["a.eu", "b.eu", "x.us"].map((name) => `${name} channel-published`);
  expect(events.toSorted()).toEqual(["b.eu a.eu: 1", "x.us a.eu: 1", ...answers, ...published].sort());
  expect(a.protocol.drops).toEqual({ malformed: 0, unsent: 0, full: 0 });
});

test("a message needs no confirmation of a subscriber that has failed, and one that returns gets the next", () => {
  subscribe(b);
  pool.run(3000);
  const publishedAfter = (value: number, ms: number) => {
    events = [];
    publish(a, value);
    pool.run(ms);
    return events.toSorted();
  };
  expect(publishedAfter(3, 1000)).toEqual(["a.eu channel-published", "b.eu a.eu: 3"]);
  pool.isCut = (from, to) => [from, to].includes("b.eu");
  for (const one of [a, bridge]) one.know("b.eu", "u", false);
  expect(publishedAfter(4, 1000)).toEqual(["a.eu channel-published"]);
  pool.isCut = () => false;
  for (const one of [a, bridge]) one.know("b.eu", "u");
  expect(publishedAfter(5, 2000)).toEqual(["a.eu channel-published", "b.eu a.eu: 4", "b.eu a.eu: 5"]);
});

test("members without channels of all zones get no messages of them", () => {
  subscribe(b);
  for (const one of [b, bridge]) {
    one.know("a.eu", "g");
    a.know(one.name, "g");
  }
  pool.sent = [];
  publish(a, 3);
  pool.run(10_000);
  expect(pool.sent.filter((line) => line.startsWith("a.eu"))).toEqual([]);
});

test("a bridge of another zone that fails and returns gets what it has missed", () => {
  subscribe(far);
  pool.run(3000);
  bridge.know("bridge.us", "u", false);
  publish(a, 3);
  pool.run(1000);
  expect(events).not.toContain("x.us a.eu: 3");
  bridge.know("bridge.us", "u");
  pool.run(20_000);
  expect(events).toContain("x.us a.eu: 3");
});
