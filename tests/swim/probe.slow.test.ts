/**
 * Probes beyond SWIM and memberlist, on one simulated node: early pings over TCP, refused connections, and probes of the members
 * that others suspect.
 */
import { describe, expect, it } from "vitest";
import { MessageType, Rng } from "../../packages/core/src/index.ts";
import { Solo } from "../solo.ts";

/** A node with `members` others that has measured round-trip times of `rttMs`, at the start of a probe without an ack. */
function probing(members: number, rttMs?: number) {
  const solo = new Solo();
  for (let n = 2; n < members + 2; n++) solo.meet(n);
  const next = () => {
    solo.forget();
    solo.advanceUntil(() => solo.sentOf(0).length > 0);
    return solo.sentOf(0)[0]!;
  };
  for (let i = 0; i < 20 && rttMs !== undefined; i++) {
    const { seqNo } = next();
    solo.advance(rttMs);
    solo.receive({ type: 2, seqNo, payload: null });
  }
  const ping = next();
  return { solo, ping, startedAt: solo.now };
}

function untilStream(solo: Solo): number {
  solo.advanceUntil(() => solo.streams.length > 0);
  return solo.streams[0]!.id;
}

describe("the ping over TCP", () => {
  it.each([
    ["before the first measurement, after the probe timeout", undefined, 500],
    ["on a fast network, after 50 ms", 1, 50],
    ["on a slow one, after its round-trip time", 100, 100],
    ["never later than the probe timeout", 499, 500],
  ])("comes %s", (_, rttMs, expected) => {
    const { solo, startedAt } = probing(5, rttMs);
    untilStream(solo);
    expect(solo.now - startedAt).toBeGreaterThanOrEqual(expected);
    expect(solo.now - startedAt).toBeLessThan(expected + 10);
    solo.advance(400);
    expect(solo.streams).toMatchObject([{ kind: "ping" }]);
  });

  it("with an answer is no sign of blocked UDP if an ack follows in time", () => {
    const { solo, ping } = probing(5, 1);
    const id = untilStream(solo);
    solo.swim.handleStreamReply(id, { type: 2, seqNo: ping.seqNo, payload: null }, solo.now);
    solo.receive({ type: 2, seqNo: ping.seqNo, payload: null });
    solo.advance(900);
    expect(solo.eventsOf("stream-only")).toEqual([]);
    expect(solo.swim.why(ping.node)).toEqual([]);
  });
});

describe("a refused connection", () => {
  it("starts the suspicion after the probe timeout, with the whole time to refute", () => {
    const { solo, ping, startedAt } = probing(7, 1);
    solo.swim.handleStreamEnd(untilStream(solo), "refused", solo.now);
    solo.advanceUntil(() => solo.eventsOf("member-suspect").length > 0);
    expect(solo.now - startedAt).toBe(500);
    expect(solo.swim.inspect().suspicions).toMatchObject([
      { name: ping.node, deadline: solo.now + 24_000, minMs: 4000 },
    ]);
    expect(solo.swim.healthScore).toBe(0);
    expect(solo.swim.why(ping.node)).toContainEqual(
      expect.objectContaining({ type: "stream-ping-failed", reason: "refused" }),
    );
  });

  it("confirms the suspicion by another member", () => {
    const { solo, ping } = probing(7, 1);
    solo.receive({ type: 3, incarnation: 1, node: ping.node, from: "other" });
    solo.swim.handleStreamEnd(untilStream(solo), "refused", solo.now);
    solo.advance(500);
    expect(solo.swim.inspect().suspicions).toMatchObject([{ name: ping.node, confirmations: 1 }]);
  });

  it("by a firewall suspects no member that a relay reaches", () => {
    const { solo, ping } = probing(7, 1);
    solo.swim.handleStreamEnd(untilStream(solo), "refused", solo.now);
    solo.drain();
    expect(solo.sentOf(1)).toHaveLength(3);
    solo.receive({ type: 2, seqNo: ping.seqNo, payload: null });
    solo.advance(500);
    expect(solo.eventsOf("member-suspect")).toEqual([]);
  });
});

describe("a suspicion by another member", () => {
  const suspect = (node: string, from = "other") => ({ type: 3, incarnation: 1, node, from }) as const;

  it("makes three of the receivers probe the suspect at once, with the suspicion in the packet", () => {
    // The bounds lie five standard deviations from the mean.
    const members = 10;
    let probes = 0;
    for (let seed = 0; seed < 600; seed++) {
      const solo = new Solo({}, { rng: new Rng(seed) });
      for (let n = 2; n <= members; n++) solo.meet(n);
      solo.forget();
      solo.receive(suspect("n7"));
      const pings = solo.sent.filter(({ messages }) => messages[0]!.type === 0);
      probes += pings.length;
      for (const { messages } of pings) expect(messages).toMatchObject([{ node: "n7" }, suspect("n7", "me")]);
    }
    expect((probes / 600) * members).toBeGreaterThan(2);
    expect((probes / 600) * members).toBeLessThan(4);
  });

  it("is confirmed if the suspect stays silent, and causes no second probe", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.meet(3);
    solo.forget();
    for (const from of ["n2", "n2", "other"]) solo.receive(suspect("n3", from));
    expect(solo.sentOf(0)).toHaveLength(1);
    solo.advanceUntil(() => solo.sentOf(3).some(({ node, from }) => node === "n3" && from === "me"));
    expect(solo.now).toBeLessThan(1500);
  });

  it("leaves the running probe alone", () => {
    const { solo, ping } = probing(2);
    solo.receive(suspect(ping.node === "n2" ? "n3" : "n2"));
    expect(solo.sentOf(0)).toHaveLength(1);
    solo.receive({ type: 2, seqNo: ping.seqNo, payload: null });
    expect(solo.eventsOf("ping-complete")).toHaveLength(1);
  });

  it("causes no probe by a slow member", () => {
    const solo = new Solo();
    solo.meet(2);
    solo.receive(suspect("me"));
    expect(solo.swim.healthScore).toBe(1);
    solo.receive(suspect("n2"));
    expect(solo.sentOf(0)).toEqual([]);
  });

  it.each([{ probeIntervalMs: 0 }, { buddy: false }])("causes no probe with %o", (config) => {
    const solo = new Solo(config);
    solo.meet(2);
    solo.forget();
    solo.receive(suspect("n2"));
    expect(solo.sentOf(0)).toEqual([]);
  });
});

describe("a check", () => {
  const setUp = () => {
    const solo = new Solo({ probeIntervalMs: 0 });
    solo.meet(2);
    solo.forget();
    const check = (name: string) => {
      solo.swim.check(name, solo.now);
      solo.drain();
      return solo.sentOf(MessageType.ping).length;
    };
    return { solo, check };
  };

  it("pings a living member, and no other", () => {
    const { solo, check } = setUp();
    for (const n of [3, 4]) solo.meet(n);
    solo.receive({ type: MessageType.dead, incarnation: 1, node: "n3", from: "n2" });
    solo.receive({ type: MessageType.dead, incarnation: 1, node: "n4", from: "n4" });
    expect(["n3", "n4", "n5", "me", "n2"].map(check)).toEqual([0, 0, 0, 0, 1]);
  });

  it("is answered by the ack of any of its pings within two seconds", () => {
    const { solo, check } = setUp();
    check("n2");
    solo.advance(1999);
    check("n2");
    solo.advance(1);
    check("n2");
    const [first, second, third] = solo.sentOf(MessageType.ping).map(({ seqNo }) => seqNo);
    expect([second === first, third === first]).toEqual([true, false]);
    expect(solo.swim.answeredAt("n2")).toBe(Number.NEGATIVE_INFINITY);
    solo.advance(10);
    solo.receive({ type: MessageType.ack, seqNo: third!, payload: null });
    expect(solo.swim.answeredAt("n2")).toBe(2010);
  });
});
