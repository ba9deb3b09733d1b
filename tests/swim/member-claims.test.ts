/** Claims about members: which are refused, where port 0 leads, and what a node does with suspicions of its program. */
import { describe, expect, it } from "vitest";
import { type Alive, MessageType } from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

const claim = { incarnation: 1, node: "n2" };

describe("an alive message is refused", () => {
  const outcome = (alive: Alive, setUp: (solo: Solo) => void = () => {}) => {
    const solo = new Solo({ maxMembers: 3 });
    setUp(solo);
    solo.receive(alive);
    return [solo.swim.member(alive.node)?.incarnation, solo.swim.counters.drops];
  };

  it.each([
    ["lowest protocol version 0", [0, 5, 2]],
    ["highest protocol version 0", [1, 0, 2]],
    ["lowest version above the highest", [3, 2, 2]],
  ])("with %s", (_, versions) => {
    const vsn = Uint8Array.of(...versions, 0, 0, 0);
    expect(outcome(aliveOf(2, { vsn }))).toEqual([undefined, { "version-vector": 1 }]);
  });

  it("about a new member with incarnation 0", () => {
    expect(outcome(aliveOf(2, { incarnation: 0 }))).toEqual([undefined, { "incarnation-zero": 1 }]);
  });

  it("about a new member if the list is full; known members stay", () => {
    const fill = (solo: Solo) => [2, 3].map((n) => solo.meet(n));
    expect(outcome(aliveOf(4), fill)).toEqual([undefined, { "member-limit": 1 }]);
    expect(outcome(aliveOf(3, { incarnation: 2 }), fill)).toEqual([2, {}]);
  });

  it("with an incarnation above a limit that rises by one each second", () => {
    const limit = 2 ** 29 + 60;
    const wait = (solo: Solo) => solo.advance(10_000);
    expect(outcome(aliveOf(2, { incarnation: limit }))).toEqual([limit, {}]);
    expect(outcome(aliveOf(2, { incarnation: limit + 10 }))).toEqual([undefined, { "incarnation-wrap": 1 }]);
    expect(outcome(aliveOf(2, { incarnation: limit + 10 }), wait)).toEqual([limit + 10, {}]);
  });
});

it.each([
  ["the advertised port", {}, 7946],
  ["the bound port, if that is another one", { bindPort: 8000 }, 8000],
])("port 0, of old members, stands for %s", (_, options, port) => {
  const solo = new Solo({ probeIntervalMs: 0 }, options);
  solo.meet(2, { port: 0 });
  expect(solo.swim.member("n2")?.endpoint).toEqual({ address: "127.0.0.2", port });
  solo.forget();
  const source = { sourceAddr: null, sourcePort: 0, sourceNode: "" };
  const target = Uint8Array.of(127, 0, 0, 3);
  solo.receive({ type: MessageType.indirectPing, seqNo: 1, target, port: 0, node: "n3", nack: false, ...source });
  expect(solo.sent[0]!.to).toBe(`127.0.0.3:${port}`);
});

it("a member keeps the time of its last change of state", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  const since = (at: number, act: () => void) => {
    solo.now = at;
    act();
    return solo.swim.member("n2")!.since;
  };
  const times = [
    since(100, () => solo.meet(2)),
    since(200, () => solo.meet(2, { incarnation: 2, meta: Uint8Array.of(1) })),
    since(300, () => solo.receive({ type: MessageType.suspect, ...claim, incarnation: 2, from: "n3" })),
    since(400, () => solo.receive({ type: MessageType.suspect, ...claim, incarnation: 2, from: "n4" })),
    since(500, () => solo.meet(2, { incarnation: 3 })),
    since(600, () => solo.receive({ type: MessageType.dead, ...claim, incarnation: 3, from: "n3" })),
  ];
  expect(times).toEqual([100, 100, 300, 300, 500, 600]);
});

describe("another failure detector", () => {
  const silence = { phi: 9, silentMs: 5000 };
  const reports: Record<string, (solo: Solo, name: string) => boolean> = {
    accuse: ({ swim, now }, name) => swim.accuse(name, silence, now),
    "reportObserved, suspect": ({ swim, now }, name) => swim.reportObserved(name, 1, false, now),
    "reportObserved, dead": ({ swim, now }, name) => swim.reportObserved(name, 1, true, now),
  };

  it.each(Object.entries(reports))("changes the state of living members only, by %s", (how, report) => {
    const solo = new Solo({ probeIntervalMs: 0 });
    for (const n of [2, 3, 4, 5, 6]) solo.meet(n);
    solo.receive({ type: MessageType.dead, incarnation: 1, node: "n3", from: "n2" });
    solo.receive({ type: MessageType.dead, incarnation: 1, node: "n4", from: "n4" });
    const states = () => solo.swim.members().map(({ name, state, incarnation }) => `${name} ${state} ${incarnation}`);
    const before = states();
    expect(["me", "n3", "n4", "n9"].map((name) => report(solo, name))).toEqual([false, false, false, false]);
    expect(states()).toEqual(before);
    expect(report(solo, "n2")).toBe(true);
    expect(solo.swim.member("n2")!.state).toBe(how.endsWith("dead") ? "dead" : "suspect");
    solo.swim.leave(solo.now);
    expect(report(solo, "n5")).toBe(false);
  });

  it("says nothing about a member that has refuted meanwhile", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2, { incarnation: 2 });
    expect([true, false].map((dead) => solo.swim.reportObserved("n2", 1, dead, 0))).toEqual([false, false]);
    expect(solo.swim.member("n2")!.state).toBe("alive");
  });
});

it("a node reports when it is the only one alive, and when another one is alive again", () => {
  const solo = new Solo({ probeIntervalMs: 0 });
  const reported = () => solo.events.splice(0).flatMap(({ type }) => (/isolated|reconnected/.test(type) ? [type] : []));
  for (const n of [2, 3]) solo.meet(n);
  expect(reported()).toEqual([]);
  solo.receive({ type: MessageType.dead, ...claim, from: "n3" });
  expect(reported()).toEqual([]);
  solo.receive({ type: MessageType.dead, ...claim, node: "n3", from: "n3" });
  expect(reported()).toEqual(["isolated"]);
  for (const n of [2, 4]) solo.meet(n, { incarnation: 2 });
  expect(reported()).toEqual(["reconnected"]);
});

it("a member that answers at its known address stays there, also when others suspect it", () => {
  const solo = new Solo();
  solo.meet(2);
  solo.receive(aliveOf(2, { incarnation: 3, addr: Uint8Array.of(127, 0, 0, 9) }));
  solo.advanceUntil(() => solo.sentOf(MessageType.ping).length > 0);
  solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(MessageType.ping)[0]!.seqNo, payload: null });
  solo.receive({ type: MessageType.suspect, ...claim, from: "n3" });
  expect(solo.swim.member("n2")).toMatchObject({ state: "suspect", endpoint: { address: "127.0.0.2" } });
});

describe("a ping that the system refuses to send", () => {
  const setUp = () => {
    const solo = new Solo();
    for (const n of [2, 3, 4, 5, 6]) solo.meet(n);
    // This node is slow, and each answered probe improves that.
    solo.receive({ type: MessageType.suspect, ...claim, node: "me", from: "n3" });
    solo.advanceUntil(() => solo.sentOf(MessageType.ping).length > 0);
    const { node, seqNo } = solo.sentOf(MessageType.ping)[0]!;
    const fail = (host: string) => {
      solo.swim.handleSendFailure({ address: `127.0.0.${host}`, port: 7946 }, solo.now, "no route to host");
      solo.drain();
      return [solo.sentOf(MessageType.indirectPing).length, solo.streams.length];
    };
    return { solo, node, seqNo, fail };
  };

  it("is replaced by indirect pings and one over TCP at once", () => {
    const { solo, node, fail } = setUp();
    expect(fail("77")).toEqual([0, 0]);
    expect(fail(node.slice(1))).toEqual([3, 1]);
    expect(solo.swim.why(node)[0]).toMatchObject({ type: "ping-unanswered", sendError: "no route to host" });
    solo.advance(900);
    expect([solo.sentOf(MessageType.indirectPing).length, solo.streams.length]).toEqual([3, 1]);
  });

  it("does not improve the health of this node if a relay passes on an ack", () => {
    for (const isSent of [true, false]) {
      const { solo, node, seqNo, fail } = setUp();
      if (!isSent) fail(node.slice(1));
      solo.receive({ type: MessageType.ack, seqNo, payload: null });
      expect(solo.swim.healthScore).toBe(isSent ? 0 : 1);
    }
  });
});

it("a late confirmation leaves the member the time of a ping to refute, and does not concern others", () => {
  const solo = new Solo();
  for (const n of [2, 3, 4]) solo.meet(n);
  solo.receive({ type: MessageType.suspect, ...claim, from: "n3" });
  // Since the member does not answer this node either, it has 11.4 s. With one more suspicion it would have had 4 s.
  solo.advance(10_000);
  const others = () => solo.swim.inspect().suspicions.filter(({ name }) => name !== "n2");
  const before = others();
  solo.receive({ type: MessageType.suspect, ...claim, from: "n4" });
  // Compared at once, because this node's own probes of the others may fail at any later time.
  expect(others()).toEqual(before);
  const states = [499, 1].map((ms) => {
    solo.advance(ms);
    return solo.swim.member("n2")!.state;
  });
  expect([states, solo.swim.counters.stalls]).toEqual([["suspect", "dead"], 0]);
});

describe("after a pause of this process", () => {
  it("a suspect is not declared dead before its refutation can be read", () => {
    const solo = new Solo();
    for (const n of [2, 3, 4, 5]) solo.meet(n);
    for (const from of ["n3", "n4", "n5"]) solo.receive({ type: MessageType.suspect, ...claim, from });
    const { deadline } = solo.swim.inspect().suspicions[0]!;
    solo.advance(deadline - 1);
    solo.stall(3000);
    expect(solo.swim.member("n2")!.state).toBe("suspect");
    // The last ping has left 500 ms before the deadline. It waits for three lags, and is then repeated.
    solo.advance(deadline - 500 + 3 * 2990 - solo.now);
    solo.forget();
    solo.advanceUntil(() => solo.sentOf(MessageType.ping).some(({ node }) => node === "n2"));
    solo.advance(499);
    expect(solo.swim.member("n2")!.state).toBe("suspect");
    solo.advance(deadline + 3000 + 2 * 3 * 3000 - solo.now);
    expect(solo.swim.member("n2")!.state).toBe("dead");
  });

  it("its name is not claimed before the process at the other address can be heard", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    const { name, vsn, meta } = solo.swim.local();
    const entry = { name, vsn, meta, incarnation: 1, addr: Uint8Array.of(127, 0, 0, 9), port: 7946, state: 0 };
    const request = { type: MessageType.pushPull, join: false, nodes: [entry], userState: new Uint8Array(0) };
    solo.swim.handleStreamRequest({ address: "127.0.0.2", port: 7946 }, request, 0);
    solo.drain();
    const { seqNo } = solo.sentOf(MessageType.ping)[0]!;
    solo.stall(5000);
    solo.receive({ type: MessageType.ack, seqNo, payload: null });
    expect(solo.eventsOf("conflict")).toMatchObject([{ own: true, address: "127.0.0.9" }]);
    expect(solo.streams.filter(({ kind }) => kind === "push-pull")).toEqual([]);
  });

  it("a relay gives the member the lost time before it sends a nack", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    const source = { sourceAddr: null, sourcePort: 0, sourceNode: "" };
    const target = Uint8Array.of(127, 0, 0, 9);
    const ask = (seqNo: number) =>
      solo.receive({ type: MessageType.indirectPing, seqNo, target, port: 7946, node: "n9", nack: true, ...source });
    ask(1);
    solo.advance(100);
    ask(2);
    solo.stall(3000);
    expect(solo.sentOf(MessageType.nack).map(({ seqNo }) => seqNo)).toEqual([1]);
    solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(MessageType.ping)[1]!.seqNo, payload: null });
    solo.advance(1000);
    expect(solo.sentOf(MessageType.ack).map(({ seqNo }) => seqNo)).toEqual([2]);
    expect(solo.sentOf(MessageType.nack)).toHaveLength(1);
  });
});

it("a node exchanges states soon if its program asks for it", () => {
  const solo = new Solo({ probeIntervalMs: 0, settleIntervalMs: 1000 });
  solo.meet(2);
  solo.advance(60_000);
  solo.forget();
  solo.swim.syncSoon(solo.now);
  solo.advance(2000);
  expect(solo.streams).toMatchObject([{ kind: "push-pull", to: { address: "127.0.0.2" } }]);
});

describe("a leave", () => {
  it("ends after five seconds if the other members have not got all its copies", () => {
    const solo = new Solo({ probeIntervalMs: 0, retransmitMult: 100 });
    solo.meet(2);
    solo.swim.leave(solo.now);
    solo.advance(4999);
    expect(solo.eventsOf("left-pool")).toEqual([]);
    solo.advance(1);
    expect(solo.eventsOf("left-pool")).toHaveLength(1);
  });

  it("ends when no other member is alive", () => {
    const solo = new Solo({ probeIntervalMs: 0, retransmitMult: 100 });
    solo.meet(2);
    solo.swim.leave(solo.now);
    solo.receive({ type: MessageType.dead, ...claim, from: "n2" });
    expect(solo.eventsOf("left-pool")).toHaveLength(1);
    solo.advance(10_000);
    expect(solo.eventsOf("left-pool")).toHaveLength(1);
  });

  it("is not taken back because a peer knows this node by the other form of its address", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.swim.leave(solo.now);
    solo.drain();
    solo.forget();
    const { name, vsn, meta, incarnation } = solo.swim.local();
    const addr = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 1);
    const entry = { name, vsn, meta, incarnation, addr, port: 7946, state: 0 };
    const request = { type: MessageType.pushPull, join: false, nodes: [entry], userState: new Uint8Array(0) };
    solo.swim.handleStreamRequest({ address: "127.0.0.2", port: 7946 }, request, solo.now);
    solo.advance(10_000);
    expect(solo.swim.local().state).toBe("left");
    expect(solo.sentOf(MessageType.alive).filter(({ node }) => node === name)).toEqual([]);
  });
});

it("pings that do not name a member get full acks at a limited rate, members always", () => {
  const solo = new Solo({}, { ackPayload: () => Uint8Array.of(1) });
  solo.meet(2);
  const full = (count: number, source: object = {}) => {
    solo.forget();
    const ping = { type: MessageType.ping, seqNo: 1, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "" };
    for (let i = 0; i < count; i++) solo.receive({ ...ping, ...source });
    const acks = solo.sentOf(MessageType.ack);
    expect(acks).toHaveLength(count);
    return acks.filter(({ payload }) => payload !== null).length;
  };
  expect(full(100)).toBe(64);
  expect(full(100, { sourceAddr: Uint8Array.of(127, 0, 0, 2), sourcePort: 7946, sourceNode: "n2" })).toBe(100);
  solo.now += 1000;
  expect(full(100)).toBe(16);
});
