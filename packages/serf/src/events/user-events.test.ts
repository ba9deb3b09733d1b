import { encodeUtf8, Reader } from "@hearsay/wire";
import { describe, expect, it } from "vitest";
import { readUserEvent } from "../model/decode.ts";
import type { SerfUserEvent } from "../model/types.ts";
import { OutgoingEvents } from "./outgoing-events.ts";
import { UserEvents } from "./user-events.ts";

const maxUserEventBytes = 9216;

function bench() {
  const copied: SerfUserEvent[] = [];
  const sent: Uint8Array[] = [];
  const events = new UserEvents(512, 1e6, {
    onUserEvent: (event) => copied.push(event),
    passOn: (message) => sent.push(message),
    onDrop: () => {},
  });
  /** Sends an event of this node without the send queue. Returns its Lamport time. */
  const say = (name: string, payload: Uint8Array | null, coalesce = false, { limit, packetLimit } = usual) =>
    new OutgoingEvents(events, limit, {
      hasPeers: () => false,
      maxMessageBytes: () => packetLimit,
      gossip: (message) => sent.push(message),
    }).submit({ name, payload, coalesce }, 0);
  return { copied, sent, events, say };
}

const usual = { limit: 512, packetLimit: 1395 };

describe("a user event of this node", () => {
  it("is delivered here, sent, and stamped with the clock's time", () => {
    const { copied, sent, events, say } = bench();
    expect(say("deploy", encodeUtf8("v1"), true)).toBe(1);
    expect(say("deploy", null, false)).toBe(2);
    expect(events.clock.time).toBe(3);
    expect(copied).toEqual([
      { type: "user-event", name: "deploy", payload: encodeUtf8("v1"), lTime: 1, coalesce: true },
      { type: "user-event", name: "deploy", payload: null, lTime: 2, coalesce: false },
    ]);
    expect(sent.map((message) => readUserEvent(new Reader(message, 1)))).toEqual(
      copied.map(({ type: _, ...rest }) => rest),
    );
  });

  it("is not delivered again when it returns by gossip", () => {
    const { copied, sent, events, say } = bench();
    say("deploy", encodeUtf8("v1"), true);
    events.handleMessage(sent[0]!, 0);
    events.mergeSlots([{ lTime: 1, events: [{ name: "deploy", payload: encodeUtf8("v1") }] }], 0);
    expect([copied.length, sent.length]).toEqual([1, 1]);
  });

  it("does not share bytes with the caller or the listener", () => {
    const { copied, sent, events, say } = bench();
    const payload = encodeUtf8("v1");
    say("deploy", payload, true);
    payload.fill(0);
    copied[0]!.payload!.fill(0);
    events.handleMessage(sent[0]!, 0);
    expect(copied).toHaveLength(1);
    expect(events.buffer.slots()[0]!.events[0]!.payload).toEqual(encodeUtf8("v1"));
  });

  // The checks in their order, with Serf's error messages. The last one is not in Serf, which accepts such events but never
  // gossips them.
  it.each([
    [513, usual, "user event exceeds configured limit of 512 bytes before encoding"],
    [512, usual, "encoded user event exceeds configured limit of 512 bytes after encoding"],
    [488, usual, "encoded user event exceeds configured limit of 512 bytes after encoding"],
    [9217, { limit: 9300, packetLimit: 1395 }, "user event exceeds sane limit of 9216 bytes before encoding"],
    [
      9216,
      { limit: 9300, packetLimit: 1395 },
      "encoded user event exceeds reasonable limit of 9216 bytes after encoding",
    ],
    [
      1395,
      { limit: 9216, packetLimit: 1395 },
      "encoded user event of 1425 bytes exceeds the packet limit of 1395 bytes",
    ],
    [
      1366,
      { limit: 9216, packetLimit: 1395 },
      "encoded user event of 1396 bytes exceeds the packet limit of 1395 bytes",
    ],
  ])("of %d bytes with limits of %o is refused", (bytes, limits, message) => {
    const { copied, sent, events, say } = bench();
    const name = "evt";
    const payload = new Uint8Array(bytes - name.length);
    const error = expect.objectContaining({ code: "event-too-long", message });
    expect(() => say(name, payload, false, limits)).toThrow(error);
    expect([events.clock.time, copied.length, sent.length]).toEqual([1, 0, 0]);
  });

  it("exactly at the limit is sent", () => {
    const { sent, say } = bench();
    // Size of the encoding with the headers of name and payload.
    const overhead = 30;
    say("evt", new Uint8Array(512 - overhead - 3), false);
    const large = { limit: maxUserEventBytes, packetLimit: 1395 };
    say("evt", new Uint8Array(1395 - overhead - 3), false, large);
    expect(sent.map((message) => message.length)).toEqual([512, 1395]);
  });

  it("counts a name by its bytes", () => {
    const { say } = bench();
    expect(() => say("é".repeat(257), null, false)).toThrow(/before encoding/);
  });
});

describe("events of a peer's buffer", () => {
  it("are delivered in order of time, although its ring is not", () => {
    const { copied, events } = bench();
    const slot = (lTime: number) => ({ lTime, events: [{ name: "e", payload: null }] });
    events.mergeSlots([slot(600), slot(601), slot(400), slot(401)], 0);
    expect(copied.map(({ lTime }) => lTime)).toEqual([400, 401, 600, 601]);
  });
});

it("remembers the ids of a limited number of events that cross zones, the latest ones", () => {
  const { copied, events } = bench();
  const isDelivered = (id: number) => {
    const before = copied.length;
    const origin = { id, scope: "all", zone: "eu" };
    events.originate({ lTime: events.clock.time, name: "deploy", payload: null, coalesce: false, origin }, 0);
    return copied.length > before;
  };
  const seen = events.origins;
  for (let id = 1; id <= 4096; id++) expect(isDelivered(id)).toBe(true);
  expect([seen.has(1), isDelivered(4097), seen.has(1), seen.has(2)]).toEqual([true, true, false, true]);
  for (let id = 4098; id <= 5000; id++) expect(isDelivered(id)).toBe(true);
  expect(isDelivered(5000)).toBe(false);
  expect([seen.has(5000), seen.has(1000), seen.has(1)]).toEqual([true, true, false]);
});
