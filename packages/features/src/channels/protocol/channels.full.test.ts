/** Channels over a network that loses packets, splits, and whose members restart. */
import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { Channels } from "./channels.ts";
import { type Node, Pool, texts, value } from "./testing/channel-pool.ts";

describe("a channel", () => {
  it("delivers each message to all subscribers once, in the sender's order, despite lost packets", () => {
    const pool = new Pool(10, { loss: 0.2 });
    const [a, b, ...rest] = pool.nodes as [Node, Node, ...Node[]];
    for (const node of rest) node.machine.subscribe("x", pool.now);
    pool.run(3000);
    expect(rest.every(({ isReady }) => isReady)).toBe(true);
    const expected: string[] = [];
    for (let i = 0; i < 200; i++) {
      expected.push(`${i}`);
      for (const node of [a, b]) node.machine.publish("x", value(`${i}`), pool.now);
      pool.run(5);
    }
    pool.run(2000);
    for (const node of rest) for (const from of [a, b]) expect(texts(node, from)).toEqual(expected);
    expect(a.published.size).toBe(200);
    expect(rest[0]!.received.some(({ missed }) => missed > 0)).toBe(false);
  });

  it("reaches a hundred subscribers within a few round trips, most packets being sent by them", () => {
    const pool = new Pool(100);
    for (const node of pool.nodes) node.machine.subscribe("x", pool.now);
    pool.run(3000);
    pool.packets = 0;
    pool.nodes[7]!.machine.publish("x", value("hello"), pool.now);
    pool.run(6);
    expect(pool.nodes.filter((node) => texts(node).length === 1)).toHaveLength(100);
    expect(pool.packets).toBeLessThan(150);
  });

  it("sends a burst and a large message", () => {
    const pool = new Pool(4, { loss: 0.01 });
    const [a, ...rest] = pool.nodes as [Node, ...Node[]];
    for (const node of rest) node.machine.subscribe("x", pool.now);
    pool.run(1000);
    for (let i = 0; i < 1000; i++) expect(a.machine.publish("x", new Uint8Array(100).fill(i), pool.now)).toBeDefined();
    pool.run(3000);
    const large = new Uint8Array(1_000_000).map((_, i) => i * 7);
    a.machine.publish("x", large, pool.now);
    pool.run(4000);
    for (const { received } of rest) {
      expect(received.map(({ seq }) => seq)).toEqual(Array.from({ length: 1001 }, (_, i) => i + 1));
      expect(Buffer.compare(received.at(-1)!.value, large)).toBe(0);
    }
    expect(pool.largest).toBeLessThanOrEqual(1300);
  });

  it("is complete again after a partition", () => {
    const pool = new Pool(6);
    for (const node of pool.nodes) node.machine.subscribe("x", pool.now);
    pool.run(1000);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    pool.split(a, b, c);
    for (let i = 0; i < 100; i++) {
      for (const node of pool.nodes) node.machine.publish("x", value(`${i}`), pool.now);
      pool.run(50);
    }
    pool.split();
    pool.run(2000);
    const expected = Array.from({ length: 100 }, (_, i) => `${i}`);
    for (const node of pool.nodes) for (const from of pool.nodes) expect(texts(node, from)).toEqual(expected);
  });

  it("repeats no other message when a packet is lost", () => {
    const pool = new Pool(6, { loss: 0.3 });
    const [a, b] = pool.nodes as [Node, Node];
    for (const { machine } of pool.nodes) machine.subscribe("x", pool.now);
    pool.run(5000);
    for (let i = 0; i < 100; i++) a.machine.publish("x", new Uint8Array(1000), pool.now);
    pool.run(10_000);
    pool.packets = 0;
    for (let i = 0; i < 20; i++) {
      b.machine.publish("x", value("new"), pool.now);
      pool.run(1000);
    }
    for (const { received } of pool.nodes) expect(received).toHaveLength(120);
    expect(pool.packets).toBeLessThan(2000);
  });

  it("delivers what one subscriber has of a sender that has died", () => {
    const pool = new Pool(5);
    const [a, b, c, d] = pool.nodes as [Node, Node, Node, Node];
    for (const node of [b, c, d]) node.machine.subscribe("x", pool.now);
    pool.run(1000);
    pool.split(a, b);
    const id = a.machine.publish("x", value("last words"), pool.now)!;
    pool.run(100);
    expect(a.published.has(id)).toBe(true);
    pool.stop(a);
    pool.split();
    pool.run(1500);
    for (const node of [b, c, d]) expect(texts(node)).toEqual(["last words"]);
  });

  it("says how many messages are lost beyond the retention, and that a sender has restarted", () => {
    const pool = new Pool(3, { maxMessages: 10 });
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(1000);
    pool.split(c);
    for (let i = 1; i <= 50; i++) {
      a.machine.publish("x", value(`${i}`), pool.now);
      pool.run(5);
    }
    pool.split();
    pool.run(5000);
    expect(texts(c)).toEqual(texts(b).slice(-texts(c).length));
    expect(c.received[0]!.missed).toBe(50 - c.received.length);
    expect(c.received.slice(1).every(({ missed }) => missed === 0)).toBe(true);
    pool.stop(a);
    pool.start(a);
    pool.run(20);
    a.machine.publish("x", value("new"), pool.now);
    pool.run(1000);
    for (const node of [b, c]) expect(node.received.at(-1)).toMatchObject({ seq: 1, restarted: true, missed: 0 });
  });

  it("begins after the messages that exist, or where an earlier subscription ended", () => {
    const pool = new Pool(4);
    const [a, b, c, d] = pool.nodes as [Node, Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    for (let i = 1; i <= 5; i++) a.machine.publish("x", value(`${i}`), pool.now);
    pool.run(500);
    c.machine.subscribe("x", pool.now);
    d.machine.subscribe("x", pool.now, new Map([[a.name, { generation: 1, index: 3, seq: 3 }]]));
    pool.run(500);
    a.machine.publish("x", value("6"), pool.now);
    pool.run(500);
    expect([texts(b), texts(c), texts(d)]).toEqual([["1", "2", "3", "4", "5", "6"], ["6"], ["4", "5", "6"]]);
  });

  it("publishes at once without subscribers, and sends nothing once all agree", () => {
    const pool = new Pool(5);
    const [a, b] = pool.nodes as [Node, Node];
    const id = a.machine.publish("x", value("1"), pool.now)!;
    pool.run(20);
    expect(a.published.has(id)).toBe(true);
    b.machine.subscribe("x", pool.now);
    pool.run(200_000);
    pool.packets = 0;
    pool.run(60_000);
    expect(pool.packets).toBe(0);
  });

  it("keeps no more than the limits of a sender and of the node", () => {
    const pool = new Pool(6, { maxBytes: 50_000, maxTotalBytes: 100_000 });
    const [reader, ...writers] = pool.nodes as [Node, ...Node[]];
    reader.machine.subscribe("x", pool.now);
    reader.machine.subscribe("y", pool.now);
    pool.run(500);
    for (let i = 0; i < 300; i++) {
      for (const { machine } of writers)
        for (const channel of ["x", "y"]) machine.publish(channel, new Uint8Array(1000), pool.now);
      pool.run(10);
    }
    pool.run(1000);
    expect(reader.received.length).toBe(writers.length * 2 * 300);
    expect(reader.machine.bytes).toBeLessThan(200_000);
    for (const { machine } of writers) expect(machine.bytes).toBeLessThanOrEqual(2 * 50_000);
  });

  it("continues at a saved position after a restart, also if nothing new is published", () => {
    const pool = new Pool(4);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(500);
    for (let i = 1; i <= 5; i++) a.machine.publish("x", value(`${i}`), pool.now);
    pool.run(500);
    pool.stop(c);
    pool.run(1000);
    pool.start(c);
    c.received.length = 0;
    c.machine.subscribe("x", pool.now, new Map([[a.name, { generation: 1, index: 2, seq: 2 }]]));
    pool.run(2000);
    expect(texts(c)).toEqual(["3", "4", "5"]);
  });

  it("delivers the messages of each process of a sender that restarts while a subscriber is cut off", () => {
    const pool = new Pool(4);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(500);
    pool.split(c);
    for (let process = 1; process <= 3; process++) {
      for (let i = 1; i <= 3; i++) a.machine.publish("x", value(`${process}.${i}`), pool.now);
      pool.run(500);
      pool.stop(a);
      pool.start(a);
      pool.run(100);
    }
    pool.split();
    pool.run(5000);
    const expected = ["1.1", "1.2", "1.3", "2.1", "2.2", "2.3", "3.1", "3.2", "3.3"];
    for (const node of [b, c]) {
      expect(texts(node)).toEqual(expected);
      expect(node.received.filter(({ restarted }) => restarted).map(({ seq }) => seq)).toEqual([1, 1]);
    }
  });

  it("waits quietly for the rest of the first message of a restarted sender", () => {
    const pool = new Pool(3);
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(500);
    pool.stop(a);
    pool.start(a);
    pool.run(100);
    a.machine.publish("x", new Uint8Array(400_000), pool.now);
    pool.run(8);
    pool.stop(a);
    pool.run(10_000);
    expect(texts(b)).toEqual(["1"]);
  });

  it("gives a new subscriber no messages from before its call: of a sender that restarted, died, or was out of reach", () => {
    const pool = new Pool(5);
    const [a, b, c, d, e] = pool.nodes as [Node, Node, Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    for (const node of [a, d, e]) node.machine.publish("x", value("old"), pool.now);
    pool.run(500);
    pool.stop(a);
    pool.stop(d);
    pool.start(a);
    pool.split(c);
    pool.run(500);
    c.machine.subscribe("x", pool.now);
    pool.run(50);
    e.machine.publish("x", value("new"), pool.now);
    pool.run(50);
    pool.split();
    pool.run(5000);
    expect(texts(c)).toEqual(["new"]);
  });

  it("gives up what only a dead sender had, and then rests", () => {
    const pool = new Pool(4, { maxMessages: 10 });
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(500);
    pool.split(c);
    for (let i = 2; i <= 50; i++) {
      a.machine.publish("x", value(`${i}`), pool.now);
      pool.run(5);
    }
    pool.stop(a);
    pool.split();
    pool.run(200_000);
    expect(c.received[1]!.missed).toBe(50 - c.received.length);
    expect(texts(c).at(-1)).toBe("50");
    pool.packets = 0;
    pool.run(60_000);
    expect(pool.packets).toBe(0);
  });

  it("does not begin in the middle of a message", () => {
    const pool = new Pool(4);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", new Uint8Array(400_000), pool.now);
    pool.run(8);
    pool.stop(a);
    c.machine.subscribe("x", pool.now);
    pool.run(5000);
    expect(c.received).toEqual([]);
  });

  it("receives a sender whose clock was set back", () => {
    const pool = new Pool(3);
    const [a, b] = pool.nodes as [Node, Node];
    a.generation = 99;
    pool.stop(a);
    pool.start(a);
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(500);
    pool.stop(a);
    a.generation = 5;
    pool.start(a);
    pool.run(500);
    const id = a.machine.publish("x", value("2"), pool.now)!;
    pool.run(2000);
    expect(texts(b)).toEqual(["1", "2"]);
    expect(a.published.has(id)).toBe(true);
  });

  it("becomes ready in a pool with hundreds of dead senders", () => {
    const pool = new Pool(130);
    const [reader, last] = pool.nodes as [Node, Node];
    reader.machine.subscribe("x", pool.now);
    pool.run(1000);
    for (const { machine } of pool.nodes.slice(2)) machine.publish("x", value("old"), pool.now);
    pool.run(2000);
    for (const node of pool.nodes.slice(2)) pool.stop(node);
    last.machine.subscribe("x", pool.now);
    pool.run(500);
    expect(last.isReady).toBe(true);
    pool.run(2000);
    expect([texts(reader).length, texts(last).length]).toEqual([128, 0]);
    expect(pool.largest).toBeLessThanOrEqual(1300);
  });

  it("becomes ready and publishes although a living member never answers", () => {
    const pool = new Pool(4);
    const [a, b, c, broken] = pool.nodes as [Node, Node, Node, Node];
    for (const node of [a, b, c]) broken.mute.add(node);
    b.machine.subscribe("x", pool.now);
    const id = a.machine.publish("x", value("1"), pool.now)!;
    pool.run(3500);
    expect(b.isReady).toBe(true);
    expect(a.published.has(id)).toBe(true);
    c.machine.publish("x", value("2"), pool.now);
    pool.run(500);
    expect(texts(b)).toContain("2");
  });

  it("delivers after a fault of one link that outlasts all retries", () => {
    const pool = new Pool(2);
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    a.machine.publish("x", value("0"), pool.now);
    pool.run(500);
    a.mute.add(b);
    const id = a.machine.publish("x", value("1"), pool.now)!;
    pool.run(100_000);
    expect([a.published.has(id), [...a.timedOut]]).toEqual([false, [id]]);
    a.mute.clear();
    pool.run(10_000);
    expect(texts(b)).toEqual(["0", "1"]);
  });

  it("rests after a sender's restart, also with subscribers that never had its earlier messages", () => {
    const pool = new Pool(4);
    const [a, b, c, d] = pool.nodes as [Node, Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(500);
    for (let i = 0; i < 100; i++) a.machine.publish("x", new Uint8Array(1000), pool.now);
    pool.run(500);
    pool.stop(a);
    pool.start(a);
    pool.run(500);
    d.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("new"), pool.now);
    pool.run(100_000);
    expect(texts(d)).toEqual(["new"]);
    pool.packets = 0;
    pool.run(60_000);
    expect(pool.packets).toBe(0);
  });

  it("repeats nothing when members forget a sender one after the other", () => {
    const pool = new Pool(3, { maxAgeMs: 60_000 });
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    for (const node of [b, c]) node.machine.subscribe("x", pool.now);
    pool.run(500);
    for (let i = 0; i < 5; i++) a.machine.publish("x", value(`${i}`), pool.now);
    pool.run(500);
    pool.stop(a);
    for (const { machine } of [b, c]) {
      machine.onPeerGone(a.name, true, pool.now);
      pool.run(40_000);
    }
    for (const node of [b, c]) expect(texts(node)).toEqual(["0", "1", "2", "3", "4"]);
    pool.run(200_000);
    expect(b.machine.bytes).toBe(0);
  });

  it("repeats nothing of a removed sender that another member received later", () => {
    const pool = new Pool(4, { maxAgeMs: 20_000 });
    const [a, b, c, d] = pool.nodes as [Node, Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(15_000);
    c.machine.subscribe("x", pool.now, new Map([[a.name, { generation: 1, index: 0, seq: 0 }]]));
    pool.run(500);
    pool.stop(a);
    for (const { machine } of [b, c, d]) machine.onPeerGone(a.name, true, pool.now);
    for (let i = 0; i < 60; i++) {
      d.machine.publish("x", value("other"), pool.now);
      pool.run(1000);
    }
    for (const node of [b, c]) expect(texts(node, a)).toEqual(["1"]);
  });

  it("takes a name again after channels that are no longer used", () => {
    const pool = new Pool(2, { maxAgeMs: 1000 });
    const [a] = pool.nodes as [Node];
    for (let i = 0; i < 3000; i++) {
      a.machine.publish(`x${i}`, value("1"), pool.now);
      pool.run(2);
    }
    pool.run(10);
    expect(a.published.size).toBe(3000);
  });
});

it("goes on with waiting packets at its deadline, whatever the time is", () => {
  const peers = Array.from({ length: 200 }, (_, i) => `peer-${i}`);
  const times = Array.from({ length: 200 }, (_, i) => 4 + 0.7371 * i);
  const isStuck = (time: number) => {
    const channels = new Channels(
      { name: "me", living: () => peers, isAlive: () => true, isListed: () => true },
      new Rng(1),
      1,
      1200,
    );
    channels.subscribe("x", time, new Map(), 0);
    channels.handleTimeout(time);
    while (channels.pollPacket()) {
      // Reads the packets that may be sent at once.
    }
    channels.handleTimeout(channels.nextDeadline());
    return channels.pollPacket() === undefined;
  };
  expect(times.filter(isStuck)).toEqual([]);
});
