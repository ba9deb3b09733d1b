/** What a member keeps and sends while subscriptions begin and end, in a flat pool and over several zones. */
import { describe, expect, it } from "vitest";
import { decodeChannelMessage, encodeChannelMessage, type Positions } from "./peers/messages.ts";
import { type Node, Pool, texts, value } from "./testing/channel-pool.ts";
import { type Member, Zones } from "./testing/zoned-channels.ts";

const publish = (node: { machine: Node["machine"] }, now: number, ...list: string[]) =>
  list.map((text) => node.machine.publish("x", value(text), now)!);

// A record counts as at least 64 bytes.
describe("a member", () => {
  it("remembers a subscriber that has failed, but not one that does not return", () => {
    const pool = new Pool(2);
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    publish(a, pool.now, "1");
    pool.run(100);
    const known = () => a.machine.subscribers("x");
    expect(known()).toBe(1);
    a.machine.onPeerGone(b.name, false, pool.now);
    expect(known()).toBe(1);
    a.machine.onPeerGone(b.name, true, pool.now);
    expect(known()).toBe(0);
  });

  it("learns that a subscription has ended when it sends the next message, and sends no further one", () => {
    const pool = new Pool(2);
    const [a, b] = pool.nodes as [Node, Node];
    for (let i = 0; i < 2; i++) b.machine.subscribe("x", pool.now);
    publish(a, pool.now, "1");
    pool.run(100);
    b.machine.unsubscribe("x");
    expect([b.machine.bytes, a.machine.bytes]).toEqual([0, 64]);
    const ids = publish(a, pool.now, "2");
    pool.run(20);
    pool.packets = 0;
    ids.push(...publish(a, pool.now, "3"));
    pool.run(20);
    expect([ids.every((id) => a.published.has(id)), pool.packets, texts(b)]).toEqual([true, 0, ["1"]]);
  });

  it("receives its own messages, from the begin of its subscription or after its saved position", () => {
    const pool = new Pool(2);
    const [a] = pool.nodes as [Node];
    publish(a, pool.now, "1");
    pool.run(10);
    a.machine.subscribe("x", pool.now);
    publish(a, pool.now, "2", "3");
    pool.run(10);
    a.machine.unsubscribe("x");
    publish(a, pool.now, "4");
    pool.run(10);
    expect(texts(a)).toEqual(["2", "3"]);
    const { generation, index, seq } = a.received[0]!;
    a.machine.subscribe("x", pool.now, new Map([[a.name, { generation, index, seq }]]));
    publish(a, pool.now, "5");
    pool.run(10);
    expect(texts(a).slice(2)).toEqual(["3", "4", "5"]);
  });

  it("drops old messages although nothing happens, and then sets no timer", () => {
    const pool = new Pool(2, { maxAgeMs: 2000 });
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(100);
    publish(a, pool.now, "1");
    pool.run(1900);
    expect([a.machine.bytes, b.machine.bytes]).toEqual([64, 64]);
    pool.run(1200);
    expect([a.machine.bytes, b.machine.bytes]).toEqual([0, 0]);
    pool.run(110_000);
    expect([a.machine.nextDeadline(), b.machine.nextDeadline()]).toEqual([Infinity, Infinity]);
  });

  it("is ready as soon as a member that does not answer has failed", () => {
    const pool = new Pool(3);
    const [, b, c] = pool.nodes as [Node, Node, Node];
    c.mute.add(b);
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    expect(b.isReady).toBe(false);
    pool.stop(c);
    pool.run(2);
    expect(b.isReady).toBe(true);
  });

  it("compares with others at growing intervals after a message, and for 90 seconds", () => {
    const pool = new Pool(2);
    const [a, b] = pool.nodes as [Node, Node];
    for (const { machine } of pool.nodes) machine.subscribe("x", pool.now);
    pool.run(500);
    publish(a, pool.now, "1");
    const counts = Array.from({ length: 120 }, () => {
      pool.packets = 0;
      pool.run(1000);
      return pool.packets;
    });
    expect(texts(b)).toEqual(["1"]);
    const last = counts.findLastIndex((count) => count > 0);
    expect(last).toBeGreaterThanOrEqual(80);
    expect(last).toBeLessThanOrEqual(91);
    expect(counts[0]).toBeGreaterThan(5);
    // Each of the two sends a packet about every five seconds.
    expect(counts.slice(20, 80).reduce((sum, count) => sum + count, 0)).toBeLessThanOrEqual(2 * 16);
  });

  it("forgets a sender that does not return after four times the age of messages", () => {
    const pool = new Pool(2, { maxAgeMs: 10_000 });
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(100);
    publish(a, pool.now, "1");
    pool.run(100);
    pool.stop(a);
    b.machine.onPeerGone(a.name, true, pool.now);
    const hello = { type: "hello", channel: "x", subscribed: false, ageMs: 0, all: true } as const;
    const isKnown = () => {
      b.machine.handlePacket("n009", encodeChannelMessage(hello), pool.now);
      const answer = decodeChannelMessage(b.machine.pollPacket()!.bytes) as Positions;
      return answer.positions.some(({ sender }) => sender === a.name);
    };
    pool.run(39_000);
    expect(isKnown()).toBe(true);
    pool.run(6000);
    expect(isKnown()).toBe(false);
  });
});

describe("the memory of a node", () => {
  it("is taken from the largest channels first", () => {
    const pool = new Pool(2, { maxTotalBytes: 50_000 });
    const [a, b] = pool.nodes as [Node, Node];
    a.machine.publish("small", value("kept"), pool.now);
    for (let i = 0; i < 256; i++) {
      a.machine.publish("large", new Uint8Array(1000), pool.now);
      pool.run(1);
    }
    expect(a.machine.bytes).toBeLessThanOrEqual(50_000 + 64_000);
    b.machine.subscribe("small", pool.now, new Map([[a.name, { generation: 1, index: 0, seq: 0 }]]));
    pool.run(1000);
    expect(texts(b)).toEqual(["kept"]);
  });

  it("closes the window when it is full of messages that no subscriber has", () => {
    const pool = new Pool(2, { maxTotalBytes: 10_000 });
    const [a, b] = pool.nodes as [Node, Node];
    b.machine.subscribe("x", pool.now);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(100);
    a.mute.add(b);
    const ids = Array.from({ length: 100 }, () => a.machine.publish("x", new Uint8Array(1000), pool.now));
    pool.run(100);
    expect([a.machine.bytes, ids.indexOf(undefined)]).toEqual([11_000, 11]);
    a.mute.clear();
    pool.run(5000);
    expect(b.received).toHaveLength(12);
  });
});

describe("a bridge", () => {
  const setUp = () => {
    const pool = new Zones({ eu: 2, us: 2 }, { bridges: 1, maxAgeMs: 5000 });
    const [bridge, a, , far] = pool.members as [Member, Member, Member, Member];
    far.machine.subscribe("x", pool.now);
    pool.run(4000);
    return { pool, bridge, a, far };
  };

  it("holds the messages of its zone until they are old, also those that its program does not get", () => {
    const { pool, bridge, a, far } = setUp();
    const ids = publish(a, pool.now, "1", "2");
    pool.run(1500);
    expect([ids.every((id) => a.published.has(id)), bridge.machine.bytes, bridge.received]).toEqual([true, 128, []]);
    expect(far.received.map(({ from, seq }) => [from, seq])).toEqual([
      [a.name, 1],
      [a.name, 2],
    ]);
    pool.run(10_000);
    expect(bridge.machine.bytes).toBe(0);
  });

  it("keeps nothing when it is no bridge any more, unless its program listens", () => {
    const keeps = (isListening: boolean) => {
      const { pool, bridge, a } = setUp();
      if (isListening) bridge.machine.subscribe("x", pool.now);
      pool.run(200);
      publish(a, pool.now, "1");
      pool.run(200);
      pool.setBridge(bridge, false);
      return [bridge.machine.bytes, bridge.received.length];
    };
    expect([keeps(false), keeps(true)]).toEqual([
      [0, 0],
      [64, 1],
    ]);
  });

  it("delivers to a new subscription on it only what is published from then on", () => {
    const { pool, bridge, a } = setUp();
    publish(a, pool.now, "old");
    pool.run(200);
    bridge.machine.subscribe("x", pool.now);
    pool.run(10);
    expect(bridge.isReady).toBe(true);
    publish(a, pool.now, "new");
    pool.run(200);
    expect(bridge.received.map(({ seq, missed, ordinal }) => [seq, missed, ordinal])).toEqual([[2, 0, 1]]);
    bridge.machine.unsubscribe("x");
    publish(a, pool.now, "later");
    pool.run(200);
    expect([bridge.received.length, bridge.machine.bytes]).toEqual([1, 192]);
  });

  it.each<[string, use: (a: Member, now: number) => void, end: (a: Member) => void]>([
    ["a subscription", ({ machine }, now) => machine.subscribe("x", now), ({ machine }) => machine.unsubscribe("x")],
    ["its last message", (a, now) => publish(a, now, "1"), () => {}],
  ])("closes a channel that no program of its zone uses any more, with its next timer after %s", (_, use, end) => {
    const pool = new Zones({ eu: 2, us: 1 }, { bridges: 1, maxAgeMs: 5000 });
    const [bridge, a] = pool.members as [Member, Member];
    pool.run(4000);
    /** Whether the bridge tells another zone that it takes the messages of the channel. */
    const takesPart = () => {
      const part = { isBridge: true, isUser: false };
      const hello = { type: "hello", channel: "x", subscribed: true, ageMs: 0, all: false, part } as const;
      bridge.machine.handlePacket("m0.us", encodeChannelMessage(hello), pool.now);
      const answers: boolean[] = [];
      for (let packet = bridge.machine.pollPacket(); packet; packet = bridge.machine.pollPacket()) {
        const answer = decodeChannelMessage(packet.bytes)!;
        if (answer.type === "positions" && answer.greeting) answers.push(answer.subscribed);
      }
      return answers;
    };
    use(a, pool.now);
    pool.run(2000);
    // It takes part: the member knows it for a subscriber.
    expect(a.machine.subscribers("x")).toBe(1);
    end(a);
    pool.run(75_000);
    bridge.machine.handleTimeout(pool.now);
    expect(takesPart()).toEqual([false]);
  });

  it("of a zone without subscribers takes no messages of other zones", () => {
    const pool = new Zones({ eu: 1, us: 2 }, { bridges: 1 });
    const [a, bridge, silent] = pool.members as [Member, Member, Member];
    pool.run(4000);
    const ids = publish(a, pool.now, "1");
    // A new channel waits three seconds for the answers of other zones.
    pool.run(3100);
    expect([a.published.has(ids[0]!), bridge.machine.bytes]).toEqual([true, 0]);
    // Its first subscriber gets what follows.
    silent.machine.subscribe("x", pool.now);
    pool.run(1000);
    publish(a, pool.now, "2");
    pool.run(500);
    expect(silent.received.map(({ seq, missed }) => [seq, missed])).toEqual([[2, 0]]);
  });
});
