import { channelMessageType } from "@hearsay/core";
import fc from "fast-check";
import { expect, test } from "vitest";
import {
  type ChannelMessage,
  decodeChannelMessage,
  encodeChannelMessage,
  maxGeneration,
  maxIndex,
  type Position,
} from "./messages.ts";

const name = fc.string({ minLength: 1, maxLength: 20 }).filter((text) => !text.includes("\0"));
/** Leaves room for the indexes that are counted from it. */
const index = fc.oneof(fc.nat(300), fc.nat({ max: maxIndex - 20 }));
const generation = fc.nat({ max: maxGeneration });
const channel = name;
const part = fc.record({ isBridge: fc.boolean(), isUser: fc.boolean() });
const age = fc.nat({ max: maxIndex });
const position = (isWide: boolean): fc.Arbitrary<Position> =>
  fc
    .record({ sender: name, generation, first: index, held: fc.nat(9), seq: index, gap: fc.nat(9), droppedMs: age })
    .map(({ first, held, gap, droppedMs, ...rest }) => {
      const last = first + held;
      const next = gap === 0 ? 0 : last + 1 + gap;
      return { ...rest, first: first + 1, last, next, ...(isWide ? { droppedMs } : {}) };
    });
const flags = { subscribed: fc.boolean(), reply: fc.boolean(), greeting: fc.boolean(), more: fc.boolean() };
const positions = (isWide: boolean) =>
  fc.record({
    type: fc.constant("positions" as const),
    channel,
    ...flags,
    range: fc.oneof(fc.constant(undefined), fc.tuple(name, name), fc.constant(["", ""] as const)),
    positions: fc.array(position(isWide), { maxLength: 5 }),
    ...(isWide ? { part, passed: fc.record({ generation, index }) } : {}),
  });
const data = (isWide: boolean) =>
  fc
    .record({
      type: fc.constant("data" as const),
      channel,
      sender: name,
      generation,
      first: index.map((n) => n + 1),
      index: fc.nat(9),
      segment: fc.option(fc.tuple(fc.nat(1024), fc.integer({ min: 1, max: 1024 })), { nil: undefined }),
      reply: fc.boolean(),
      records: fc.array(
        fc.record({
          seq: index.map((n) => n + 1),
          isEnd: fc.boolean(),
          bytes: fc.uint8Array(),
          ...(isWide ? { ageMs: age } : {}),
        }),
        { maxLength: 4 },
      ),
      ...(isWide ? { droppedMs: age } : {}),
    })
    .map((message) => ({ ...message, index: Math.min(maxIndex, message.first + message.index) }));
const holdings = fc
  .tuple(channel, name, age, fc.array(fc.tuple(position(false), index, fc.boolean()), { maxLength: 3 }))
  .map(([channel, sender, ageMs, held]) => {
    const logs = held.map(([position, seq, isWitness]) => {
      const known = { index: position.last + 1, seq };
      return {
        position: { ...position, sender, next: 0 },
        start: { index: position.first - 1, seq },
        known,
        isWitness,
      };
    });
    return { type: "holdings", channel, sender, ageMs, logs };
  });
const message = fc.oneof(
  fc.record({ type: fc.constant("query" as const), channel, sender: name, ageMs: age }),
  holdings,
  fc.record({ type: fc.constant("hello" as const), channel, subscribed: fc.boolean(), ageMs: age, all: fc.boolean() }),
  fc.record({
    type: fc.constant("hello" as const),
    channel,
    subscribed: fc.boolean(),
    ageMs: age,
    all: fc.boolean(),
    part,
  }),
  fc.record({ type: fc.constant("digest" as const), channel, checksum: fc.nat({ max: 0xffff_ffff }) }),
  positions(false),
  positions(true),
  data(false),
  data(true),
) as fc.Arbitrary<ChannelMessage>;

test("messages are decoded as they were encoded, and refused when truncated or extended", () => {
  fc.assert(
    fc.property(message, fc.nat(), (sent, cut) => {
      const bytes = encodeChannelMessage(sent);
      expect(decodeChannelMessage(bytes)).toEqual(sent);
      expect(decodeChannelMessage(bytes.subarray(0, cut % bytes.length))).toBeUndefined();
      expect(decodeChannelMessage(Uint8Array.of(...bytes, 0xc0))).toBeUndefined();
    }),
    { numRuns: 300 },
  );
  fc.assert(
    fc.property(fc.uint8Array(), (noise) => void decodeChannelMessage(Uint8Array.of(channelMessageType, ...noise))),
  );
});

const report = {
  type: "positions",
  channel: "x",
  subscribed: true,
  reply: false,
  greeting: true,
  more: false,
} as const;
const held = { sender: "a", generation: 1, first: 3, last: 5, seq: 5, next: 0 };
const records = {
  type: "data",
  channel: "x",
  sender: "a",
  generation: 1,
  first: 2,
  index: 2,
  segment: undefined,
} as const;
const record = { seq: 1, isEnd: true, bytes: new Uint8Array(0) };

test("the answer to a greeting repeats the age that it named", () => {
  const answer = { ...report, range: undefined, positions: [], helloAgeMs: 1234 };
  expect(decodeChannelMessage(encodeChannelMessage(answer))).toEqual(answer);
  expect(decodeChannelMessage(encodeChannelMessage({ ...answer, range: ["1", "2"] }))).not.toHaveProperty("helloAgeMs");
});

test("the bytes of a received message can be used after its packet", () => {
  const bytes = encodeChannelMessage({ ...records, reply: true, records: [{ ...record, bytes: Uint8Array.of(7) }] });
  const received = decodeChannelMessage(bytes);
  bytes.fill(0);
  expect(received).toMatchObject({ records: [{ bytes: Uint8Array.of(7) }] });
});

test.each<[string, ChannelMessage]>([
  ["no channel", { type: "digest", channel: "", checksum: 1 }],
  ["a position without a sender", { ...report, range: undefined, positions: [{ ...held, sender: "" }] }],
  ["a position before the first record", { ...report, range: undefined, positions: [{ ...held, first: 0 }] }],
  ["a position that begins after its end", { ...report, range: undefined, positions: [{ ...held, first: 7 }] }],
  ["a gap without a missing record", { ...report, range: undefined, positions: [{ ...held, next: 6 }] }],
  ["data without a sender", { ...records, sender: "", reply: false, records: [] }],
  ["data from before the first record", { ...records, index: 1, reply: false, records: [] }],
  ["data that begin with no record", { ...records, first: 0, reply: false, records: [] }],
  ["a record without a number", { ...records, reply: false, records: [{ ...record, seq: 0 }] }],
  ["too many segments", { ...records, segment: [0, 1025], reply: false, records: [] }],
])("a message with %s is refused", (_, wrong) => {
  expect(decodeChannelMessage(encodeChannelMessage(wrong))).toBeUndefined();
});
