/** Limits of a node's channels, and what it answers about channels that it does not use. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { type ChannelPeers, type ChannelSettings, Channels } from "./channels.ts";
import { Senders } from "./model/senders.ts";
import type { ChannelContext } from "./model/types.ts";
import { type ChannelMessage, decodeChannelMessage, encodeChannelMessage } from "./peers/messages.ts";

function start(settings: Partial<ChannelSettings> = {}, peers: Partial<ChannelPeers> = {}): Channels {
  const all = { name: "me", living: () => [], isAlive: () => true, ...peers };
  return new Channels(all, new Rng(1), 5, 1300, settings);
}

const packets = (channels: Channels) => {
  const sent: (ChannelMessage & { to: string })[] = [];
  for (let packet = channels.pollPacket(); packet; packet = channels.pollPacket())
    sent.push({ to: packet.to, ...decodeChannelMessage(packet.bytes)! });
  return sent;
};

test("a message has at most the bytes that a sender may keep", () => {
  const channels = start({ maxBytes: 1000 });
  expect(channels.publish("x", new Uint8Array(1000), 0)).toBe(1);
  expect(() => channels.publish("x", new Uint8Array(1001), 0)).toThrow(
    new RangeError("a channel message must be at most 1000 bytes, received 1001 bytes"),
  );
});

test("a node uses at most 1024 channels of several zones, and again others when those are not used any more", () => {
  const channels = start({ maxAgeMs: 1000 }, { name: "me.a", others: { bridges: () => [] } });
  for (let i = 0; i < 1024; i++) channels.subscribe(`x${i}`, 0);
  expect(() => channels.subscribe("more", 0)).toThrow(
    new RangeError("this node has reached its limit of 1024 channels"),
  );
  channels.subscribe("x5", 0);
  channels.unsubscribe("x7");
  channels.subscribe("more", 0);
});

test("a bridge takes part in 1023 channels of its zone, and in no others", () => {
  const bridge = start({}, { name: "me.a", others: { bridges: () => [] } });
  bridge.setBridge(true, 0);
  packets(bridge);
  const part = { isBridge: false, isUser: true };
  let taken = 0;
  for (let i = 0, now = 0; i < 1030; i++, now += 5) {
    const hello = { type: "hello", channel: `x${i}`, subscribed: true, ageMs: 0, all: false, part } as const;
    bridge.handlePacket("b.a", encodeChannelMessage(hello), now);
    taken += packets(bridge).filter(
      (answer) => answer.type === "positions" && answer.greeting && answer.subscribed,
    ).length;
  }
  expect(taken).toBe(1023);
});

test("the messages of at most 16,384 senders are kept", () => {
  const retention = { maxMessages: 1, maxBytes: 1, maxAgeMs: 1 };
  const senders = new Senders({ name: "0", generation: 1, retention } as ChannelContext, 0);
  for (let i = 1; i < 16_384; i++) {
    expect(senders.isFull).toBe(false);
    senders.obtain(`${i}`);
  }
  expect(senders.isFull).toBe(true);
  senders.remove("5");
  expect(senders.isFull).toBe(false);
});

test("senders of other zones are known as such, which get more time", () => {
  const retention = { maxMessages: 1, maxBytes: 1, maxAgeMs: 1 };
  const context = { name: "me.a", generation: 1, retention };
  const isFar = (others: object | undefined) => {
    const senders = new Senders({ ...context, others } as unknown as ChannelContext, 0);
    return ["x.a", "x.b"].map((name) => senders.obtain(name).isFar);
  };
  expect([isFar(undefined), isFar({ now: () => 0 })]).toEqual([
    [false, false],
    [false, true],
  ]);
});

test("a name in a channel over several zones may also contain that of a region", () => {
  const wide = () => start({}, { name: "me.a", others: { bridges: () => [] } });
  const most = "é".repeat(128);
  expect(() => wide().subscribe(most, 0)).not.toThrow();
  for (const name of ["", `${most}x`]) expect(() => wide().subscribe(name, 0)).toThrow("must be 1 to 256 bytes long");
});

test("128 packets are sent in five milliseconds, and the next ones at the deadline", () => {
  const peers = Array.from({ length: 300 }, (_, i) => `p${i}`);
  const channels = start({}, { living: () => peers });
  channels.subscribe("x", 10);
  channels.handleTimeout(10);
  expect([packets(channels).length, channels.nextDeadline()]).toEqual([128, 15]);
  channels.handleTimeout(14);
  expect(packets(channels)).toEqual([]);
  for (const [at, count] of [
    [15, 128],
    [20, 44],
  ] as const) {
    channels.handleTimeout(at);
    expect(packets(channels)).toHaveLength(count);
  }
});

test("packets that wait for too long a queue are dropped and counted, and so are malformed ones", () => {
  const peers = Array.from({ length: 700 }, (_, i) => `p${i}.a`);
  const channels = start({}, { name: "me.a", living: () => peers, others: { bridges: () => [] } });
  for (let i = 0; i < 100; i++) channels.subscribe(`x${i}`, 0);
  channels.handleTimeout(0);
  expect(channels.stats).toEqual({ malformed: 0, unsent: 70_000 - 65_536, full: 0 });
  channels.handlePacket("p1.a", Uint8Array.of(1), 0);
  expect(channels.stats.malformed).toBe(1);
});

test("a member learns that this node does not use a channel, and has published nothing there", () => {
  const channels = start();
  const report = { type: "positions", channel: "x", subscribed: true, greeting: false, more: false, range: undefined };
  const data = { type: "data", channel: "x", sender: "a", generation: 1, first: 1, index: 1, segment: undefined };
  const answers = [
    { type: "hello", channel: "x", subscribed: true, ageMs: 0, all: false },
    { type: "digest", channel: "x", checksum: 1 },
    { ...report, reply: true, positions: [] },
    { ...report, reply: false, positions: [] },
    { ...data, reply: false, records: [] },
  ].map((message) => {
    channels.handlePacket("a", encodeChannelMessage(message as ChannelMessage), 0);
    return packets(channels);
  });
  const none = { to: "a", ...report, subscribed: false, reply: false, positions: [] };
  const nothing = { sender: "me", generation: 5, first: 1, last: 0, seq: 0, next: 0 };
  expect(answers).toEqual([[{ ...none, greeting: true, positions: [nothing] }], [], [none], [], [none]]);
  expect([channels.subscribers("x"), channels.bytes]).toEqual([0, 0]);
});
