/** Channels over several zones of which a zone uses more than its bridges can take part in. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Channels } from "./channels.ts";
import { type ChannelMessage, decodeChannelMessage, encodeChannelMessage, type Positions } from "./peers/messages.ts";
import { value } from "./testing/channel-pool.ts";
import { type Member, Zones } from "./testing/zoned-channels.ts";

/** A zone whose only bridge takes part in all channels that it can, and another zone that subscribes to `x`. */
function setUp() {
  const pool = new Zones({ eu: 2, us: 1 }, { bridges: 1 });
  const [bridge, other, far] = pool.members as [Member, Member, Member];
  far.machine.subscribe("x", pool.now);
  for (let i = 0; i < 1023; i++) bridge.machine.subscribe(`full-${i}`, pool.now);
  pool.run(200);
  return { pool, bridge, other, far };
}

test("a message is refused within a moment, later ones at once, until the zone uses fewer channels", () => {
  const { pool, bridge, other, far } = setUp();
  const publish = (text: string) => other.machine.publish("x", value(text), pool.now);
  const first = publish("first");
  pool.run(100);
  expect([other.refused, other.published.size]).toEqual([[first], 0]);
  expect(() => publish("second")).toThrow(RangeError);
  expect(() => other.machine.subscribe("x", pool.now)).toThrow("have reached their cross-zone channel limit");
  expect([bridge.machine.stats.full, other.machine.stats.full]).toEqual([1, 1]);
  bridge.machine.unsubscribe("full-7");
  pool.run(1000);
  const third = publish("third")!;
  pool.run(1000);
  expect([other.refused, other.published]).toEqual([[first], new Set([third])]);
  expect(far.received.map(({ value: bytes }) => new TextDecoder().decode(bytes))).toContain("third");
});

test("a subscription is refused, and works when the zone uses fewer channels", () => {
  const { pool, bridge, other, far } = setUp();
  other.machine.subscribe("x", pool.now);
  pool.run(100);
  expect([other.isReady, other.machine.stats.full]).toEqual([false, 1]);
  bridge.machine.unsubscribe("full-7");
  pool.run(1000);
  other.machine.subscribe("x", pool.now);
  pool.run(1000);
  expect(other.isReady).toBe(true);
  far.machine.publish("x", value("hello"), pool.now);
  pool.run(1000);
  expect(other.received).toHaveLength(1);
});

test("a full bridge asks which channels are still used, because a process can end without saying so", () => {
  const bridge = new Channels(
    { name: "me.a", living: () => ["b.a"], isAlive: () => true, others: { bridges: () => [] } },
    ...([new Rng(1), 5, 1300] as const),
  );
  const part = { isBridge: false, isUser: true };
  const hello = (channel: string, now: number) => {
    const message: ChannelMessage = { type: "hello", channel, subscribed: true, ageMs: 0, all: false, part };
    bridge.handlePacket("b.a", encodeChannelMessage(message), now);
  };
  /** What the bridge says about the channels that it takes part in, or does not. */
  const answers = (from: number) => {
    const all: Positions[] = [];
    for (let now = from; now < from + 200; now += 5) {
      bridge.handleTimeout(now);
      for (let packet = bridge.pollPacket(); packet; packet = bridge.pollPacket()) {
        const message = decodeChannelMessage(packet.bytes)!;
        if (message.type === "positions") all.push(message);
      }
    }
    return all;
  };
  bridge.setBridge(true, 0);
  for (let i = 0; i < 1023; i++) hello(`x${i}`, 0);
  expect(answers(0).filter(({ subscribed }) => subscribed)).toHaveLength(1023);
  hello("more", 1000);
  const [refusal, ...questions] = answers(1000).sort((a, b) => Number(a.reply) - Number(b.reply));
  expect(refusal).toMatchObject({ channel: "more", subscribed: false, isFull: true });
  expect(questions.filter(({ reply }) => reply)).toHaveLength(1023);
  // The new process of the member does not know the channel.
  const unused = { subscribed: false, reply: false, greeting: false, more: false, range: undefined, positions: [] };
  bridge.handlePacket("b.a", encodeChannelMessage({ type: "positions", channel: "x5", ...unused }), 2000);
  hello("more", 2000);
  expect(answers(2000).at(-1)).toMatchObject({ channel: "more", subscribed: true });
});

test("a full bridge asks about some channels at a time, so that its other packets do not wait", () => {
  const users = Array.from({ length: 10 }, (_, i) => `b${i}.a`);
  const bridge = new Channels(
    { name: "me.a", living: () => [], isAlive: () => true, others: { bridges: () => [] } },
    ...([new Rng(1), 5, 1300] as const),
  );
  const hello = (from: string, channel: string, now: number) => {
    const part = { isBridge: false, isUser: true };
    const message: ChannelMessage = { type: "hello", channel, subscribed: true, ageMs: 0, all: false, part };
    bridge.handlePacket(from, encodeChannelMessage(message), now);
  };
  /** The channels about which the bridge asks, and the number of packets. */
  const drain = (from: number, ms = 150) => {
    const asked = new Set<string>();
    let packets = 0;
    for (let now = from; now < from + ms; now += 5) {
      bridge.handleTimeout(now);
      for (let packet = bridge.pollPacket(); packet; packet = bridge.pollPacket()) {
        const message = decodeChannelMessage(packet.bytes)!;
        if (message.type !== "positions" || !message.reply) continue;
        packets++;
        asked.add(message.channel);
      }
    }
    return { packets, asked };
  };
  bridge.setBridge(true, 0);
  for (let i = 0; i < 1023; i++) for (const user of users) hello(user, `x${i}`, 0);
  drain(0, 1000);
  const all = new Set<string>();
  for (let round = 1; round <= 4; round++) {
    hello("b0.a", "more", round * 60_000);
    const { packets, asked } = drain(round * 60_000);
    expect(packets).toBeLessThan(3000);
    for (const channel of asked) all.add(channel);
  }
  expect(all.size).toBeGreaterThan(300);
});
