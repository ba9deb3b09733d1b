/** The methods and options for the layer above Serf: other ways to send messages, and events that cross zones. */
import { Reader } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { readState, readUserEvent } from "./model/decode.ts";
import { encodeJoin, encodeQuery, encodeState, encodeUserEvent } from "./model/encode.ts";
import { type EventSlot, SerfType } from "./model/messages.ts";
import { Solo } from "./testing/solo.ts";

const from = { address: "10.0.0.2", port: 7946 };
const event = (lTime: number) => encodeUserEvent({ lTime, name: "e", payload: null, coalesce: false });
const query = (lTime: number, id = lTime) =>
  encodeQuery({
    lTime,
    id,
    addr: Uint8Array.of(10, 0, 0, 2),
    port: 7946,
    sourceNode: "n2",
    filters: null,
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: "load",
    payload: null,
  });
const typesOf = (solo: Solo) => solo.events.map(({ type }) => type).filter((type) => type !== "evidence");

describe("a layer that sends broadcasts itself", () => {
  const setUp = (takes: boolean) => {
    const taken: [type: number, id: number][] = [];
    const broadcast = (message: Uint8Array, id: number) => {
      taken.push([message[0]!, id]);
      return takes;
    };
    const solo = new Solo({ broadcast });
    solo.meet(2);
    solo.clear();
    return { solo, taken };
  };

  it("gets user events and queries, but no intents, and reports the end of each", () => {
    const { solo, taken } = setUp(true);
    solo.act((serf, now) => serf.joined(now));
    solo.act((serf, now) => serf.userEvent("deploy", null, false, now));
    solo.act((serf, now) => serf.query({ name: "load", payload: null }, now));
    expect(taken).toEqual([
      [SerfType.userEvent, -1],
      [SerfType.query, -2],
    ]);
    expect(solo.serf.stats()).toMatchObject({ intentQueue: 1, eventQueue: 0, queryQueue: 0 });
    solo.advance(5000);
    expect(solo.serf.hasUnsentUserEvents).toBe(true);
    solo.serf.onSent(-1, solo.now);
    expect(solo.serf.hasUnsentUserEvents).toBe(false);
  });

  it("gets the events that have waited once it has sent the earlier ones", () => {
    const { solo, taken } = setUp(true);
    // About 8 KiB of events are under way at a time.
    for (let i = 1; i <= 8; i++) {
      const event = { name: `e${i}`, payload: new Uint8Array(1300), coalesce: false };
      solo.act((serf, now) => serf.relayEvent({ ...event, origin: { id: i, scope: "all", zone: "eu" } }, now));
    }
    expect(taken).toHaveLength(6);
    solo.serf.onSent(-1, solo.now);
    expect(taken).toHaveLength(7);
  });

  it("may leave a message to gossip", () => {
    const { solo, taken } = setUp(false);
    solo.act((serf, now) => serf.userEvent("deploy", null, false, now));
    solo.act((serf, now) => serf.userEvent("deploy", null, false, now));
    expect(taken.map(([, id]) => id)).toEqual([-1, -1]);
    expect(solo.serf.stats().eventQueue).toBe(2);
  });

  it("hands over the events and queries that it has received, and is told which may come again", () => {
    const solo = new Solo();
    const receive = (message: Uint8Array) => solo.act((serf, now) => serf.receive(message, from, now));
    expect([event(3), query(3), encodeJoin({ lTime: 9, node: "n9" })].map(receive)).toEqual([true, true, true]);
    expect(typesOf(solo)).toEqual(["user-event", "query"]);
    expect(solo.serf.inspect().recentIntents).toBe(0);
    // The limit for new queries through one member.
    const accepted = Array.from({ length: 1100 }, (_, id) => receive(query(4 + (id & 1), id)));
    expect(accepted.lastIndexOf(true)).toBe(accepted.indexOf(false) - 1);
    expect(accepted.indexOf(false)).toBeGreaterThan(1000);
    expect(solo.events.at(-1)).toEqual({ type: "dropped", reason: "serf-query-limit", peer: "10.0.0.2:7946" });
  });
});

it.each([
  [true, 0xdf, "dropped"],
  [true, 0xe0, "extension-message"],
  [false, 0xe0, "dropped"],
])("with extensions %s, a message of type %i causes the event %s", (extensions, type, expected) => {
  const solo = new Solo({ extensions });
  solo.receive(Uint8Array.of(type, 1));
  expect(typesOf(solo)).toEqual([expected]);
});

describe("an event that crosses zones", () => {
  const origin = { id: 7, scope: "region", zone: "eu-1", region: "eu" };
  const crossing = (bytes: number) => ({ name: "x", payload: new Uint8Array(bytes), coalesce: true, origin });

  it("keeps its origin, and may be larger than this node's own limit", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.clear();
    solo.act((serf, now) => serf.relayEvent(crossing(1000), now));
    expect(solo.events).toEqual([{ type: "user-event", lTime: 1, sentAt: 0, ...crossing(1000) }]);
    solo.advance(5000);
    const [sent] = solo.distinct(SerfType.userEvent);
    expect(readUserEvent(new Reader(sent!, 1))).toEqual({ lTime: 1, ...crossing(1000) });
    expect([7, 8].map((id) => solo.serf.hasSeenEvent(id))).toEqual([true, false]);
    expect(() => solo.serf.relayEvent(crossing(1400), solo.now)).toThrow("exceeds the packet limit");
  });

  it("keeps its origin in a state exchange", () => {
    const solo = new Solo();
    solo.receive(encodeUserEvent({ lTime: 3, ...crossing(1) }));
    const clocks = { lTime: 1, eventLTime: 1, queryLTime: 1, statusLTimes: new Map(), leftMembers: [] };
    const state = solo.exchange(encodeState({ ...clocks, events: [] }));
    const { events } = readState(new Reader(state, 1), { maxNames: 9, maxEvents: 9 });
    expect(events).toEqual([{ lTime: 3, events: [{ ageMs: 0, name: "x", payload: new Uint8Array(1), origin }] }]);
  });

  it("is delivered once, although two members may put it into the pool, also by a state exchange", () => {
    const solo = new Solo();
    for (const lTime of [3, 4]) solo.receive(encodeUserEvent({ lTime, ...crossing(1) }));
    const slot: EventSlot = { lTime: 5, events: [crossing(1)] };
    const clocks = { lTime: 1, eventLTime: 6, queryLTime: 1, statusLTimes: new Map(), leftMembers: [] };
    solo.exchange(encodeState({ ...clocks, events: [slot] }));
    expect(typesOf(solo)).toEqual(["user-event"]);
  });

  it.each([
    ["64 characters", 64, undefined],
    ["65 characters", 65, "field-range"],
  ])("has a region of at most 64 characters: %s", (_, length, failure) => {
    const reader = new Reader(
      encodeUserEvent({ lTime: 1, ...crossing(1), origin: { ...origin, region: "r".repeat(length) } }),
      1,
    );
    readUserEvent(reader);
    expect(reader.failure).toBe(failure);
  });
});

it("a node that joins does not answer the queries from before, but later joins change nothing", () => {
  const solo = new Solo();
  const join = (queryLTime: number) => {
    solo.serf.join(from, solo.now);
    const { id } = solo.serf.pollStream()!;
    const clocks = { lTime: 1, eventLTime: 1, queryLTime, statusLTimes: new Map(), leftMembers: [] };
    const userState = encodeState({ ...clocks, events: [] });
    solo.serf.handleStreamReply(id, { type: 6, join: true, nodes: [], userState }, solo.now);
    solo.drain();
  };
  const delivered = (...times: number[]) => {
    solo.clear();
    for (const lTime of times) solo.receive(query(lTime));
    return solo.events.flatMap((one) => (one.type === "query" ? [one.lTime] : []));
  };
  join(50);
  expect(delivered(49, 50)).toEqual([50]);
  join(90);
  expect(delivered(49, 60, 90)).toEqual([60, 90]);
});

it("a member that another failure detector suspects, and an intent about an unknown name", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.clear();
  expect(solo.serf.accuse("n2", { phi: 9, silentMs: 1 }, 0)).toBe(true);
  solo.drain();
  expect(typesOf(solo)).toEqual(["member-suspect"]);
  solo.receive(encodeJoin({ lTime: 5, node: "gone" }));
  expect(solo.serf.hasLeft("gone")).toBe(false);
  solo.act((serf, now) => serf.forceLeave("gone", false, now));
  expect(solo.serf.hasLeft("gone")).toBe(true);
});
