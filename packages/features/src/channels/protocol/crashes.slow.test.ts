/** What subscribers receive, and count as missed, when processes are killed at any point, pause, or are cut off. */
import { Rng } from "@hearsay/core";
import { describe, expect, it } from "vitest";
import { encodeChannelMessage, type Position } from "./peers/messages.ts";
import { type Node, Pool, texts, value } from "./testing/channel-pool.ts";

interface Sent {
  readonly sender: string;
  readonly generation: number;
  readonly seq: number;
  /** Whether `publish` had resolved when the process ended. */
  isPublished: boolean;
}

const order = ({ generation, seq }: Pick<Sent, "generation" | "seq">) => generation * 1e6 + seq;

/** Publishes in one channel, ends processes, and knows which messages must arrive. */
class Publishers {
  readonly #pool: Pool;
  readonly #sent: Sent[] = [];
  readonly #killed = new Set<Node>();
  #pending: { readonly node: Node; readonly id: number; readonly message: Sent }[] = [];

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  publish(node: Node, bytes = 1): void {
    const { name: sender, generation } = node;
    const seq = this.#sent.filter((sent) => sent.sender === sender && sent.generation === generation).length + 1;
    const message = { sender, generation, seq, isPublished: false };
    const id = node.machine.publish("x", new Uint8Array(bytes), this.#pool.now)!;
    this.#sent.push(message);
    this.#pending.push({ node, id, message });
  }

  /** Ends a process after it has sent this number of packets, and starts the next one, which continues at its last position. */
  restart(node: Node, packets: number, downMs: number): void {
    this.#settle();
    this.#pending = this.#pending.filter((pending) => pending.node !== node);
    this.#killed.add(node);
    this.#pool.kill(node, packets);
    this.#pool.run(downMs);
    this.#pool.start(node);
    const last = new Map(node.received.map((message) => [message.from, message]));
    node.machine.subscribe("x", this.#pool.now, last, this.#pool.now);
  }

  /** Published messages that no subscriber has received, unless its process has ended since. */
  lost(): readonly Sent[] {
    this.#settle();
    return this.#sent.filter((message) => message.isPublished && !this.#isKept(message));
  }

  /**
   * Each message that a running process has received reaches every subscriber once and in order. Others may be lost, and only those
   * may count as missed.
   */
  check({ name, received }: Node): void {
    for (const sender of new Set(this.#sent.map((sent) => sent.sender))) {
      const about = `${name} of ${sender}`;
      const messages = received.filter(({ from }) => from === sender);
      const has = messages.map(order);
      expect(has, about).toEqual([...new Set(has)].sort((a, b) => a - b));
      const lacks = this.#sent.filter((sent) => sent.sender === sender && !has.includes(order(sent)));
      const due = lacks.filter((message) => sender !== name && this.#isKept(message));
      expect(due, about).toEqual([]);
      const missed = messages.reduce((sum, message) => sum + message.missed, 0);
      expect(missed, about).toBeLessThanOrEqual(sender === name ? 0 : lacks.length);
    }
  }

  #isKept(message: Sent): boolean {
    const isIt = (other: Node["received"][number]) => other.from === message.sender && order(other) === order(message);
    return this.#pool.nodes.some(
      (node) => !this.#killed.has(node) && node.name !== message.sender && node.received.some(isIt),
    );
  }

  #settle(): void {
    for (const { node, id, message } of this.#pending) message.isPublished = node.published.has(id);
  }
}

/** Four subscribers on a bad network. */
function setUp(seed: number) {
  const pool = new Pool(4, { seed, loss: 0.1, latencyMs: 40 });
  for (const { machine } of pool.nodes) machine.subscribe("x", pool.now);
  pool.run(1000);
  const nodes = pool.nodes as [Node, Node, Node, Node];
  const publishers = new Publishers(pool);
  const rng = new Rng(seed);
  const pauseSome = (...some: readonly Node[]) => {
    for (const node of some)
      if (rng.below(2) === 0 && node.pausedUntil < pool.now) node.pausedUntil = pool.now + rng.below(2800);
  };
  for (const node of nodes) publishers.publish(node);
  pool.run(500);
  return { pool, publishers, nodes, rng, pauseSome };
}

describe("each subscriber has every published message once and in order, and counts no other as missed, while some pause and", () => {
  it.each([0, 1, 2, 5, 14, 17, 32])("a publisher is killed after %i packets of a publish", (packets) => {
    const { pool, publishers, nodes, rng, pauseSome } = setUp(packets);
    const [a, b] = nodes;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 6; i++) {
        publishers.publish(b);
        publishers.publish(a, i === 3 ? 4000 : 1);
        pool.run(rng.below(5));
      }
      publishers.publish(a);
      publishers.restart(a, packets, rng.below(600));
      pauseSome(...nodes);
      pool.run(60);
      publishers.publish(a);
      pool.run(rng.below(1000));
    }
    pool.run(5000);
    for (const node of [a, b]) publishers.publish(node);
    pool.run(4000);
    expect(publishers.lost()).toEqual([]);
    for (const node of nodes) publishers.check(node);
  });

  it.each([0, 1, 2, 5, 7, 8])("a subscriber is killed after %i packets, then a publisher", (packets) => {
    const { pool, publishers, nodes, rng, pauseSome } = setUp(packets);
    const [a, b, c, d] = nodes;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < 6; i++) {
        for (const node of [a, b]) publishers.publish(node);
        pool.run(rng.below(10));
      }
      publishers.restart(c, packets, rng.below(600));
      pauseSome(b, d);
      pool.run(rng.below(100));
      publishers.restart(a, packets, rng.below(600));
      pool.run(60);
      for (const node of [a, b]) publishers.publish(node);
    }
    pool.run(5000);
    for (const node of [a, b]) publishers.publish(node);
    pool.run(4000);
    for (const node of nodes) publishers.check(node);
  });
});

describe("a subscriber", () => {
  /** Three members subscribe, and have five messages of the first one. */
  function five(): { pool: Pool; nodes: [Node, Node, Node] } {
    const pool = new Pool(3);
    for (const { machine } of pool.nodes) machine.subscribe("x", pool.now);
    pool.run(500);
    const nodes = pool.nodes as [Node, Node, Node];
    for (let i = 1; i <= 5; i++) nodes[0].machine.publish("x", value(`${i}`), pool.now);
    pool.run(500);
    return { pool, nodes };
  }
  const missed = ({ received }: Node) => received.reduce((sum, message) => sum + message.missed, 0);
  const report = (pool: Pool, from: Node, to: Node, position: Omit<Position, "sender" | "generation" | "next">) => {
    const positions = [{ sender: "n000", generation: 1, next: 0, ...position }];
    const flags = { subscribed: true, reply: false, greeting: false, more: false, range: undefined };
    const packet = encodeChannelMessage({ type: "positions", channel: "x", ...flags, positions });
    to.machine.handlePacket(from.name, packet, pool.now);
  };

  it("does not count messages from before its position as missed when it learns late of the process that sent them", () => {
    const { pool, nodes } = five();
    const [a, b, c] = nodes;
    pool.stop(b);
    pool.stop(a);
    pool.start(a);
    pool.start(b);
    c.mute.add(b);
    b.machine.subscribe("x", pool.now, new Map([[a.name, b.received.at(-1)!]]));
    pool.run(500);
    a.machine.publish("x", value("6"), pool.now);
    pool.run(12_000);
    expect(texts(b)).toEqual(["1", "2", "3", "4", "5", "6"]);
    c.mute.clear();
    c.machine.publish("x", value("other"), pool.now);
    pool.run(5000);
    a.machine.publish("x", value("7"), pool.now);
    pool.run(500);
    expect(texts(b, a)).toEqual(["1", "2", "3", "4", "5", "6", "7"]);
    expect(missed(b)).toBe(0);
  });

  it("waits for a message that another subscriber has although its restarted sender has none", () => {
    const { pool, nodes } = five();
    const [a, b, c] = nodes;
    a.mute.add(b);
    c.mute.add(b);
    a.machine.publish("x", value("6"), pool.now);
    pool.run(100);
    pool.stop(a);
    pool.start(a);
    report(pool, a, b, { first: 7, last: 6, seq: 6 });
    c.mute.clear();
    pool.run(5000);
    expect(texts(b)).toEqual(texts(c));
    expect(missed(b)).toBe(0);
  });

  it("gives up a message only if no member has reported it for three seconds", () => {
    const { pool, nodes } = five();
    const [a, b, c] = nodes;
    a.mute.add(b);
    c.mute.add(b);
    a.machine.publish("x", value("6"), pool.now);
    a.machine.publish("x", value("7"), pool.now);
    pool.run(100);
    pool.stop(a);
    for (let i = 0; i < 4; i++) {
      report(pool, c, b, { first: 7, last: 7, seq: 7 });
      pool.run(1000);
      report(pool, c, b, { first: 1, last: 7, seq: 7 });
      pool.run(1000);
    }
    c.mute.clear();
    pool.run(5000);
    expect(texts(b)).toEqual(["1", "2", "3", "4", "5", "6", "7"]);
  });

  it("learns of no message before the message itself is on its way", () => {
    const { pool, nodes } = five();
    const [a, b, c] = nodes;
    for (const node of [b, c]) node.pausedUntil = pool.now + 10;
    a.machine.publish("x", value("6"), pool.now);
    pool.run(2);
    // No subscriber has the first one yet, so this one is collected with others for two milliseconds.
    a.machine.publish("x", value("7"), pool.now);
    a.machine.handlePacket(b.name, encodeChannelMessage({ type: "digest", channel: "x", checksum: 1 }), pool.now);
    pool.kill(a, Number.POSITIVE_INFINITY);
    pool.run(500);
    pool.start(a);
    pool.run(100);
    a.machine.publish("x", value("8"), pool.now);
    pool.run(5000);
    expect(texts(b)).toEqual(["1", "2", "3", "4", "5", "6", "7", "8"]);
    expect(missed(b) + missed(c)).toBe(0);
  });

  it("reads what has arrived during a pause before it gives up messages of a sender's earlier process", () => {
    const { pool, nodes } = five();
    const [a, b, c] = nodes;
    a.mute.add(b);
    c.mute.add(b);
    a.machine.publish("x", value("6"), pool.now);
    pool.run(100);
    pool.stop(a);
    pool.start(a);
    a.mute.clear();
    pool.run(100);
    a.machine.publish("x", value("7"), pool.now);
    pool.run(10);
    c.mute.clear();
    b.pausedUntil = pool.now + 10_000;
    pool.run(15_000);
    expect([texts(b), missed(b)]).toEqual([["1", "2", "3", "4", "5", "6", "7"], 0]);
  });

  it("misses nothing of its own after its clock was set back", () => {
    const pool = new Pool(2);
    const [a, b] = pool.nodes as [Node, Node];
    pool.stop(a);
    a.generation = 99;
    pool.start(a);
    for (const { machine } of [a, b]) machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(500);
    pool.stop(a);
    a.generation = 5;
    pool.start(a);
    a.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("2"), pool.now);
    // A late packet with the message of the earlier process.
    const late = {
      channel: "x",
      sender: a.name,
      generation: 100,
      first: 1,
      index: 1,
      segment: undefined,
      reply: false,
    };
    const records = [{ seq: 1, isEnd: true, bytes: value("1") }];
    a.machine.handlePacket(b.name, encodeChannelMessage({ type: "data", ...late, records }), pool.now);
    a.machine.publish("x", value("3"), pool.now);
    pool.run(2000);
    for (const node of [a, b]) expect([texts(node), missed(node)]).toEqual([["1", "2", "3"], 0]);
  });

  it("receives a sender whose clock was set back before its first message", () => {
    const pool = new Pool(3);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    pool.stop(a);
    a.generation = 99;
    pool.start(a);
    for (const { machine } of [b, c]) machine.subscribe("x", pool.now);
    pool.run(500);
    pool.stop(a);
    a.generation = 5;
    pool.start(a);
    pool.run(500);
    for (const text of ["1", "2"]) a.machine.publish("x", value(text), pool.now);
    pool.run(5000);
    a.machine.publish("x", value("3"), pool.now);
    pool.run(500);
    for (const node of [b, c]) expect([texts(node), missed(node)]).toEqual([["1", "2", "3"], 0]);
  });

  describe.each([2000, 8000, 20_000])("that continues while a sender pauses for %i ms", (pauseMs) => {
    it("has the sender's first messages, or counts them as missed", () => {
      const pool = new Pool(3);
      const [a, b, c] = pool.nodes as [Node, Node, Node];
      pool.run(500);
      const begin = pool.now;
      c.machine.subscribe("x", pool.now);
      pool.run(500);
      pool.stop(c);
      a.machine.publish("x", value("1"), pool.now);
      pool.run(500);
      b.machine.subscribe("x", pool.now);
      pool.run(500);
      a.machine.publish("x", value("2"), pool.now);
      pool.run(500);
      a.pausedUntil = pool.now + pauseMs;
      pool.start(c);
      c.machine.subscribe("x", pool.now, new Map(), pool.now - begin);
      pool.run(pauseMs + 5000);
      a.machine.publish("x", value("3"), pool.now);
      pool.run(500);
      const isShort = pauseMs < 10_000;
      expect([texts(c), missed(c)]).toEqual([isShort ? ["1", "2", "3"] : ["2", "3"], isShort ? 0 : 1]);
    });
  });

  it("begins where the sender says, and not where another member began to receive it", () => {
    const pool = new Pool(3);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    pool.split(c);
    c.machine.subscribe("x", pool.now);
    pool.run(500);
    for (const text of ["1", "2"]) a.machine.publish("x", value(text), pool.now);
    pool.run(500);
    pool.stop(b);
    pool.start(b);
    b.machine.subscribe("x", pool.now, new Map([[a.name, b.received.at(-1)!]]));
    pool.run(500);
    pool.split(a);
    pool.run(500);
    pool.split();
    pool.run(5000);
    a.machine.publish("x", value("3"), pool.now);
    pool.run(500);
    expect(texts(c)).toEqual(["1", "2", "3"]);
  });

  const ended = "what an ended process has sent since the subscription began, though only others have reached it";
  it.each([`receives ${ended}`, `counts as missed ${ended}, if it learns of it late`])("%s", (name) => {
    const isLate = name.endsWith("late");
    const pool = new Pool(3);
    const [a, b, c] = pool.nodes as [Node, Node, Node];
    b.machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("old"), pool.now);
    pool.run(500);
    pool.split(c);
    c.machine.subscribe("x", pool.now);
    pool.run(500);
    for (const text of ["1", "2"]) a.machine.publish("x", value(text), pool.now);
    pool.run(500);
    pool.stop(a);
    pool.start(a);
    if (isLate) b.mute.add(c);
    pool.split();
    pool.run(5000);
    a.machine.publish("x", value("3"), pool.now);
    pool.run(4000);
    b.mute.clear();
    pool.run(10_000);
    a.machine.publish("x", value("4"), pool.now);
    pool.run(500);
    expect(texts(c)).toEqual(isLate ? ["3", "4"] : ["1", "2", "3", "4"]);
    expect(missed(c)).toBe(isLate ? 2 : 0);
  });
});

it.each([1, 100_000])(
  "a subscriber that hears only a later one waits for what its sender retains: %i bytes follow",
  (bytes) => {
    const pool = new Pool(4, { maxMessages: 64 });
    const [a, b, c, keeper] = pool.nodes as [Node, Node, Node, Node];
    for (const { machine } of [b, keeper]) machine.subscribe("x", pool.now);
    pool.run(500);
    a.machine.publish("x", value("1"), pool.now);
    pool.run(500);
    for (const { mute } of [a, keeper]) mute.add(b);
    a.machine.publish("x", value("2"), pool.now);
    pool.run(100);
    c.machine.subscribe("x", pool.now);
    pool.run(100);
    a.machine.publish("x", value("3".padEnd(bytes)), pool.now);
    pool.run(9000);
    a.mute.clear();
    pool.run(6000);
    expect(texts(b).map((text) => text.trim())).toEqual(["1", "2", "3"]);
  },
);
