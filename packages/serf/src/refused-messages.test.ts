/** Queries, user events and relays that a member refuses: each is counted under its own reason, and has no effect. */
import { describe, expect, it } from "vitest";
import { encodeQuery, encodeRelay, encodeUserEvent } from "./model/encode.ts";
import { SerfType } from "./model/messages.ts";
import { Solo } from "./testing/solo.ts";

const query = (lTime: number, id = 1) =>
  encodeQuery({
    lTime,
    id,
    addr: Uint8Array.of(10, 0, 0, 9),
    port: 7946,
    sourceNode: "n9",
    filters: null,
    flags: 0,
    relayFactor: 0,
    timeoutNs: 1e9,
    name: "load",
    payload: null,
  });
const event = (lTime: number, id = 1) => encodeUserEvent({ lTime, name: `e${id}`, payload: null, coalesce: false });
const beyond = Number.MAX_SAFE_INTEGER;
const kinds = [
  ["a query", query, "query", 1024],
  ["a user event", event, "user-event", 512],
] as const;

describe.each(kinds)("%s", (_, encode, type, mostOfOneTime) => {
  /** The drops, and the messages that were delivered. The limit of queries through one member does not count here. */
  const outcome = (...messages: Uint8Array[]) => {
    const solo = new Solo();
    // None of these may come again: a later copy has the same fault.
    for (const [i, message] of messages.entries())
      expect(solo.serf.receive(message, { address: `10.0.1.${i >> 7}`, port: 7946 }, 0)).toBe(true);
    solo.drain();
    return [solo.serf.swim.counters.drops, solo.events.filter((one) => one.type === type).length];
  };

  it.each([
    ["that is cut", [encode(3).slice(0, -1)], "serf-malformed", 0],
    ["from a time too far ahead", [encode(beyond)], "serf-ltime", 0],
    ["of an earlier time than those remembered", [encode(600), encode(88)], "serf-too-old", 1],
  ] as const)("%s is dropped", (_how, messages, reason, delivered) => {
    expect(outcome(...messages)).toEqual([{ [reason]: 1 }, delivered]);
  });

  it("of the earliest time that is remembered is delivered", () => {
    expect(outcome(encode(600), encode(89))).toEqual([{}, 2]);
  });

  it(`is one of at most ${mostOfOneTime} with the same time`, () => {
    const messages = Array.from({ length: mostOfOneTime + 1 }, (_one, id) => encode(3, id));
    expect(outcome(...messages)).toEqual([{ "serf-buffer-full": 1 }, mostOfOneTime]);
  });
});

it.each([
  ["without a message", new Uint8Array(0), 0],
  ["that is cut", Uint8Array.of(5), 3],
])("a relay %s is dropped", (_, message, missing) => {
  const solo = new Solo();
  solo.meet(2);
  solo.clear();
  const relay = encodeRelay({ addr: Uint8Array.of(10, 0, 0, 2), port: 7946, zone: "", destName: "n2", message });
  solo.receive(relay.slice(0, relay.length - missing));
  expect([solo.serf.swim.counters.drops, solo.sent]).toEqual([{ "serf-malformed": 1 }, []]);
});

it("events of others are delivered but not passed on while the queue is full, so that own events have space", () => {
  const solo = new Solo({ serfConfig: { maxQueueDepth: 2 } });
  solo.meet(2);
  solo.clear();
  for (const lTime of [3, 4, 5]) solo.receive(event(lTime));
  expect(solo.events.filter(({ type }) => type === "user-event")).toHaveLength(3);
  expect(solo.serf.swim.counters.drops).toEqual({ "serf-queue-full": 1 });
  solo.advance(5000);
  expect(solo.distinct(SerfType.userEvent)).toEqual([event(3), event(4)]);
});

it("an event whose name is not UTF-8 is dropped", () => {
  const solo = new Solo();
  const message = encodeUserEvent({ lTime: 3, name: "ab", payload: null, coalesce: false });
  message[message.findIndex((byte, i) => byte === 0x61 && message[i + 1] === 0x62)] = 0xff;
  solo.receive(message);
  expect([solo.serf.swim.counters.drops, solo.serf.inspect().bufferedEvents]).toEqual([{ "serf-malformed": 1 }, 0]);
});

it("this node's events wait while the others use up the Lamport times that events can have", () => {
  const solo = new Solo();
  solo.meet(2);
  for (let lTime = 1; lTime <= 256; lTime++) solo.receive(event(lTime));
  const say = () => solo.act((serf, now) => serf.userEvent("own", null, false, now));
  expect([say(), solo.serf.nextDeadline()]).toEqual([undefined, expect.any(Number)]);
  solo.advance(10);
  expect(solo.events.at(-1)).toMatchObject({ type: "user-event", name: "own", lTime: 257 });
});
