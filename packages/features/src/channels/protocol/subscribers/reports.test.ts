/** Reports of positions, in several packets if there are many. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Senders } from "../model/senders.ts";
import type { ChannelContext } from "../model/types.ts";
import { oneZone } from "../model/zones.ts";
import { type ChannelMessage, encodeChannelMessage, type Position, type Positions } from "../peers/messages.ts";
import { ZoneLink } from "../zones/zone-link.ts";
import { isWithin, Reports } from "./reports.ts";

const maxBytes = 1300;

/** A member that holds one message of each of some senders. */
function setUp(count: number, others?: ChannelContext["others"], time = 0) {
  const sent: Positions[] = [];
  const retention = { maxMessages: 10, maxBytes: 1e6, maxAgeMs: 1000 };
  const send = (_: string, message: ChannelMessage) => void sent.push(message as Positions);
  const transport = { isOpen: () => false };
  const context = {
    channel: "x",
    now: () => time,
    name: "me.a",
    generation: 1,
    rng: new Rng(1),
    retention,
    maxBytes,
    others,
    send,
    transport,
  };
  const senders = new Senders(context as unknown as ChannelContext, 0);
  const names = Array.from({ length: count }, (_, i) => `${String(i * 7919).padStart(98, "n")}.a`);
  for (const name of names) {
    const log = senders.obtain(name).startAt(2 ** 52, { index: 0, seq: 0 }, 0);
    log.add(1, { seq: 1, isEnd: true, bytes: new Uint8Array(1) }, 0);
  }
  const link = new ZoneLink(context as unknown as ChannelContext, senders, undefined!, undefined!, () => true);
  const pulls = { limit: (_: string, position: Position) => [position] };
  const reporter = { pulls, isSubscribed: () => true, zones: () => (others ? link : oneZone) };
  return { sent, senders, names, reports: new Reports(context as unknown as ChannelContext, senders, reporter) };
}

test.each([0, 1, 7, 8, 30])("the ranges of a complete report cover each name once, with %i senders", (count) => {
  const { sent, reports, names } = setUp(count);
  reports.sendAll("b");
  const listed = sent.flatMap(({ positions }) => positions.map(({ sender }) => sender));
  expect(listed).toEqual([...names].sort());
  for (const name of ["", ...names, "m", "zzz"]) {
    const ranges = sent.filter(({ range }) => name !== "" && isWithin(name, range!));
    expect(ranges, name).toHaveLength(name === "" ? 0 : 1);
    if (names.includes(name)) expect(ranges[0]!.positions.some(({ sender }) => sender === name)).toBe(true);
  }
  for (const message of sent) {
    expect(message).toMatchObject({ subscribed: true, reply: true, greeting: false, more: false });
    expect(encodeChannelMessage(message).length).toBeLessThanOrEqual(maxBytes);
  }
});

test("all packets of an answer to a greeting but the last say that more follow", () => {
  const { sent, reports, senders } = setUp(20);
  const positions = senders.logs().map(({ position }) => position);
  reports.answerGreeting("b", positions, 50);
  expect(sent.map(({ more }) => more)).toEqual([true, true, false]);
  expect(sent.flatMap((message) => message.positions)).toEqual(positions);
  for (const message of sent) expect(message).toMatchObject({ reply: false, greeting: true, helloAgeMs: 50 });
  sent.length = 0;
  reports.sendLogs("b", senders.logs(), { reply: true });
  expect(sent.map((message) => [message.positions.length, message.reply, message.range])).toEqual([
    [8, true, undefined],
    [8, true, undefined],
    [4, true, undefined],
  ]);
});

test("over several zones, a report also says what the member does, and which of the receiver's messages others have", () => {
  const { sent, reports, names, senders } = setUp(1, { bridges: () => [] }, 500);
  const log = senders.get(names[0]!)!.latest!;
  log.noteDropped(100);
  reports.send(names[0]!, [log.position], { reply: false });
  reports.send("unknown.a", [], { reply: false });
  const part = { isBridge: false, isUser: true };
  expect(sent).toMatchObject([
    { positions: [{ droppedMs: 400 }], part, passed: { generation: 2 ** 52, index: 0 } },
    { positions: [], part, passed: { generation: 0, index: 0 } },
  ]);
  // Members drop old messages at different times: these are no difference.
  expect([senders.logs().length, senders.checksum > 0]).toEqual([1, true]);
  const old = setUp(1, { bridges: () => [] }, 1000).senders;
  expect([old.logs(), old.checksum]).toEqual([[], 0]);
});
