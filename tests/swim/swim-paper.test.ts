/** SWIM (Das, Gupta, Motivala 2002) and memberlist's additions, rule by rule, on one simulated node. */
import { describe, expect, it } from "vitest";
import { Solo } from "../solo.ts";

describe("failure detector", () => {
  it("pings one member in each period, and each member once before any twice", () => {
    const solo = new Solo();
    for (let n = 2; n <= 6; n++) solo.meet(n);
    solo.forget();
    const order: string[] = [];
    for (let period = 0; period < 10; period++) {
      const before = solo.sentOf(0).length;
      solo.advanceUntil(() => solo.sentOf(0).length > before);
      const ping = solo.sentOf(0).at(-1)!;
      order.push(ping.node);
      solo.receive({ type: 2, seqNo: ping.seqNo, payload: null });
    }
    expect(new Set(order.slice(0, 5)).size).toBe(5);
    expect(new Set(order.slice(5)).size).toBe(5);
  });

  it("inserts a new member at a random position of the ring, so that it is pinged within one round", () => {
    const solo = new Solo();
    for (let n = 2; n <= 5; n++) solo.meet(n);
    solo.meet(99);
    const met = new Set<string>();
    for (let period = 0; period < 10; period++) {
      const before = solo.sentOf(0).length;
      solo.advanceUntil(() => solo.sentOf(0).length > before);
      const ping = solo.sentOf(0).at(-1)!;
      met.add(ping.node);
      solo.receive({ type: 2, seqNo: ping.seqNo, payload: null });
    }
    expect(met.has("n99")).toBe(true);
  });

  it("asks k others when the ack does not come in time, and tries a stream as well", () => {
    const solo = new Solo();
    for (let n = 2; n <= 7; n++) solo.meet(n);
    solo.forget();
    solo.advanceUntil(() => solo.sentOf(0).length > 0);
    const ping = solo.sentOf(0)[0]!;
    solo.advance(500);
    const requests = solo.sentOf(1);
    expect(requests).toHaveLength(3);
    for (const request of requests) expect(request).toMatchObject({ seqNo: ping.seqNo, node: ping.node, nack: true });
    expect(new Set(solo.sent.filter(({ messages }) => messages[0]!.type === 1).map(({ to }) => to)).size).toBe(3);
    expect(solo.streams).toMatchObject([{ kind: "ping", reply: true }]);
    expect(solo.swim.why(ping.node).map(({ type }) => type)).toEqual([
      "ping-unanswered",
      "indirect-ping-sent",
      "indirect-ping-sent",
      "indirect-ping-sent",
    ]);
  });

  it("accepts an ack forwarded by a relay", () => {
    const solo = new Solo();
    for (let n = 2; n <= 7; n++) solo.meet(n);
    solo.forget();
    solo.advanceUntil(() => solo.sentOf(1).length > 0);
    solo.receive({ type: 2, seqNo: solo.sentOf(1)[0]!.seqNo, payload: null });
    solo.advance(900);
    expect(solo.eventsOf("member-suspect")).toEqual([]);
    expect(solo.swim.healthScore).toBe(0);
  });

  it("suspects a member whose probe failed, at the incarnation of the probe's start", () => {
    const solo = new Solo();
    for (let n = 2; n <= 7; n++) solo.meet(n, { incarnation: 3 });
    solo.forget();
    solo.advanceUntil(() => solo.eventsOf("member-suspect").length > 0);
    const accused = solo.eventsOf("member-suspect")[0]!.member;
    expect(accused.incarnation).toBe(3);
    solo.advance(300);
    expect(solo.sentOf(3)).toContainEqual({ type: 3, incarnation: 3, node: accused.name, from: "me" });
  });

  it("counts a stream ack only at the end of the period, and then suspects no member", () => {
    const solo = new Solo();
    for (let n = 2; n <= 4; n++) solo.meet(n);
    solo.forget();
    solo.advanceUntil(() => solo.streams.length > 0);
    const request = solo.streams[0]!;
    const payload = solo.swim.streamPayload(request.id, solo.now)!;
    const ping = solo.codec.streamReader(true).push(payload) as { seqNo: number };
    solo.swim.handleStreamReply(request.id, { type: 2, seqNo: ping.seqNo, payload: null }, solo.now);
    solo.advance(600);
    expect(solo.eventsOf("member-suspect")).toEqual([]);
  });
});

describe("suspicion", () => {
  it("declares a member dead if it does not refute, with evidence", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.forget();
    solo.advanceUntil(() => solo.eventsOf("member-leave").length > 0);
    const { member } = solo.eventsOf("member-leave")[0]!;
    expect(member).toMatchObject({ name: "n2", state: "dead" });
    const why = solo.swim.why("n2").map(({ type }) => type);
    expect(why).toEqual(["ping-unanswered", "probe-failed", "suspected", ...why.slice(3, -1), "dead"]);
    const suspectedForMs = solo.swim.why("n2").findLast((entry) => entry.type === "dead")!.suspectedForMs;
    expect(suspectedForMs).toBe(4000);
  });

  it("is ended by a higher incarnation of the suspect", () => {
    const solo = new Solo();
    for (let n = 2; n <= 5; n++) solo.meet(n);
    solo.receive({ type: 3, incarnation: 1, node: "n3", from: "n4" });
    expect(solo.swim.member("n3")!.state).toBe("suspect");
    solo.receive({ type: 4, ...omitType(solo, "n3"), incarnation: 2 });
    expect(solo.swim.member("n3")).toMatchObject({ state: "alive", incarnation: 2 });
    expect(solo.eventsOf("member-refuted")).toHaveLength(1);
  });

  it("of this node is refuted with a higher incarnation, first in the next packet", () => {
    const solo = new Solo();
    for (let n = 2; n <= 5; n++) solo.meet(n);
    solo.forget();
    solo.receive({ type: 3, incarnation: 1, node: "me", from: "n4" });
    solo.advance(300);
    expect(solo.sent[0]!.messages[0]).toMatchObject({ type: 4, node: "me", incarnation: 2 });
    expect(solo.swim.healthScore).toBe(1);
  });

  it("with the highest incarnation cannot prevent a refutation", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.receive({ type: 3, incarnation: 0xffff_ffff, node: "me", from: "n2" });
    expect(solo.swim.local().incarnation).toBe(1);
    expect(solo.swim.counters.drops["incarnation-wrap"]).toBe(1);
  });
});

describe("relaying", () => {
  const request = {
    type: 1,
    seqNo: 77,
    target: Uint8Array.of(127, 0, 0, 9),
    port: 7000,
    node: "n9",
    nack: true,
    sourceAddr: Uint8Array.of(127, 0, 0, 5),
    sourcePort: 5005,
    sourceNode: "n5",
  } as const;

  it("pings the target with its own sequence number, and forwards the ack with the requester's", () => {
    const solo = new Solo();
    solo.receive({ ...request });
    const ping = solo.sent.at(-1)!;
    expect(ping.to).toBe("127.0.0.9:7000");
    expect(ping.messages[0]).toMatchObject({ type: 0, node: "n9", sourceNode: "me" });
    solo.receive({ type: 2, seqNo: solo.sentOf(0).at(-1)!.seqNo, payload: null });
    const answer = solo.sent.at(-1)!;
    expect(answer.to).toBe("127.0.0.5:5005");
    expect(answer.messages[0]).toEqual({ type: 2, seqNo: 77, payload: null });
    solo.advance(1000);
    expect(solo.sentOf(11)).toEqual([]);
  });

  it("sends a nack if no ack arrives within 80 % of the probe timeout, and still forwards a later ack", () => {
    const solo = new Solo();
    solo.receive({ ...request });
    solo.advance(399);
    expect(solo.sentOf(11)).toEqual([]);
    solo.advance(2);
    expect(solo.sentOf(11)).toEqual([{ type: 11, seqNo: 77 }]);
    solo.receive({ type: 2, seqNo: solo.sentOf(0).at(-1)!.seqNo, payload: null });
    expect(solo.sentOf(2)).toMatchObject([{ seqNo: 77 }]);
  });

  it("forgets a request when the probe timeout is over", () => {
    const solo = new Solo();
    solo.receive({ ...request });
    solo.advance(501);
    solo.receive({ type: 2, seqNo: solo.sentOf(0).at(-1)!.seqNo, payload: null });
    expect(solo.sentOf(2)).toEqual([]);
    expect(solo.sentOf(11)).toHaveLength(1);
  });

  it("drops requests over a limit instead of queueing them", () => {
    const solo = new Solo();
    const from = (i: number) => ({ address: `127.0.1.${i % 250}`, port: 7946 });
    for (let i = 0; i < 1500; i++) solo.receive({ ...request, seqNo: i }, from(i));
    expect(solo.swim.counters.drops["relay-limit"]).toBe(1500 - 1024);
  });

  it("drops requests of a member that sends too many, and serves the others", () => {
    const solo = new Solo();
    for (let i = 0; i < 1500; i++) solo.receive({ ...request, seqNo: i });
    expect(solo.swim.counters.drops["relay-limit"]).toBe(1500 - 32);
    solo.receive({ ...request }, { address: "127.0.0.3", port: 7946 });
    expect(solo.swim.counters.relays).toBe(33);
    solo.advance(501);
    solo.receive({ ...request });
    expect(solo.swim.counters.relays).toBe(34);
  });

  it("does not count answered requests towards a member's limit", () => {
    const solo = new Solo();
    const seqNos = Array.from({ length: 100 }, (_, i) => i);
    for (const seqNo of seqNos) {
      solo.receive({ ...request, seqNo });
      solo.receive({ type: 2, seqNo: solo.sentOf(0).at(-1)!.seqNo, payload: null });
    }
    expect(solo.sentOf(2).map(({ seqNo }) => seqNo)).toEqual(seqNos);
  });
});

describe("an unhealthy node", () => {
  it("answers no ping", () => {
    const solo = new Solo();
    solo.swim.setHealthy(false);
    const ping = { type: 0, seqNo: 1, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "" } as const;
    solo.receive({ ...ping });
    expect(solo.sentOf(2)).toEqual([]);
    solo.swim.setHealthy(true);
    solo.receive({ ...ping });
    expect(solo.sentOf(2)).toHaveLength(1);
  });

  it("refutes nothing until it is healthy again", () => {
    const solo = new Solo();
    solo.swim.setHealthy(false);
    const { addr, port, vsn } = solo.swim.local();
    solo.receive({ type: 3, incarnation: 1, node: "me", from: "x" });
    solo.receive({ type: 4, incarnation: 5, node: "me", addr, port, meta: Uint8Array.of(9), vsn });
    expect([solo.swim.counters.refutations, solo.swim.local().incarnation]).toEqual([0, 1]);
    solo.swim.setHealthy(true);
    expect([solo.swim.counters.refutations, solo.swim.local().incarnation]).toEqual([1, 6]);
  });
});

function omitType(solo: Solo, name: string) {
  const { addr, port, meta, vsn } = solo.swim.member(name)!;
  return { node: name, addr, port, meta, vsn };
}

describe("push/pull", () => {
  it("starts after a random delay plus one interval, scaled by the pool size at that time", () => {
    const solo = new Solo({ pushPullIntervalMs: 30_000, probeIntervalMs: 0 });
    for (let n = 2; n <= 101; n++) solo.meet(n);
    solo.forget();
    // 101 members: three times the interval.
    solo.advance(89_000 * 0.95);
    expect(solo.streams).toEqual([]);
    solo.advance(45_000);
    expect(solo.streams).toMatchObject([{ kind: "push-pull", reply: true }]);
  });
});

describe("suspicions", () => {
  it("with the same deadline end in the order of the members' names", () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    for (const n of [4, 2, 5, 3]) solo.meet(n);
    for (const n of [5, 3, 4, 2]) solo.receive({ type: 3, incarnation: 1, node: `n${n}`, from: "x" });
    solo.advance(60_000);
    const deaths = solo.eventsOf("member-leave").map(({ member }) => member);
    expect(deaths.map(({ name }) => name)).toEqual(["n2", "n3", "n4", "n5"]);
    expect(new Set(deaths.map(({ since }) => since)).size).toBe(1);
  });
});
