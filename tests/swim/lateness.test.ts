/** A node that is behind with its timers or its packets keeps working, and accuses no member of a packet that it has not read. */
import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { unreadHint } from "../../packages/core/src/context/blocked-packets.ts";
import { aliveOf, Solo } from "../solo.ts";

function pair(config = {}): Solo {
  const solo = new Solo(config);
  solo.meet(2);
  return solo;
}

const stateOf = (solo: Solo) => solo.swim.member("n2")!.state;
const suspicion = { type: MessageType.suspect, incarnation: 1, node: "n2", from: "other" };

test("probes continue while packets are unread, and fail only after the packets are read", () => {
  const solo = pair();
  solo.swim.lateness.noteUnread(true, solo.now);
  solo.advance(30_000);
  expect(solo.swim.counters.probes).toBeGreaterThan(10);
  expect(stateOf(solo)).toBe("alive");
  solo.swim.lateness.noteUnread(false, solo.now);
  solo.advance(2500);
  expect(stateOf(solo)).toBe("suspect");
});

test("a suspicion ends only after the waiting packets are read", () => {
  const solo = pair();
  solo.receive(suspicion);
  solo.swim.lateness.noteUnread(true, solo.now);
  solo.advance(60_000);
  expect(stateOf(solo)).toBe("suspect");
  solo.swim.lateness.noteUnread(false, solo.now);
  // The last ping takes a probe timeout.
  solo.advance(100 + 500);
  expect(stateOf(solo)).toBe("dead");
});

test("with long turns, a refutation that has arrived by the deadline is read", () => {
  const solo = pair();
  solo.receive(suspicion);
  for (let turn = 0; turn < 10; turn++) solo.stall(800);
  const { deadline } = solo.swim.inspect().suspicions[0]!;
  while (solo.now < deadline) solo.stall(800);
  solo.receive(aliveOf(2, { incarnation: 2 }));
  expect(solo.eventsOf("member-leave")).toEqual([]);
});

test("stalls start no push/pull while one runs", () => {
  const solo = pair({ settleIntervalMs: 1000 });
  for (let turn = 0; turn < 8; turn++) solo.stall(2500);
  expect(solo.streams.filter(({ kind }) => kind === "push-pull")).toHaveLength(1);
});

test.each([
  ["neither side", true],
  ["this node", false],
  ["the peer", false],
])("acks only over TCP, with unread packets at %s: UDP is blocked: %s", (side, isBlocked) => {
  const solo = pair();
  solo.swim.lateness.noteUnread(side === "this node", solo.now);
  for (let probes = 1; probes <= 5; probes++) {
    solo.advanceUntil(() => solo.streams.length === probes);
    const { seqNo } = solo.sentOf(MessageType.ping).at(-1)!;
    const payload = side === "the peer" ? unreadHint : null;
    solo.swim.handleStreamReply(solo.streams.at(-1)!.id, { type: MessageType.ack, seqNo, payload }, solo.now);
  }
  solo.advance(600);
  expect(solo.eventsOf("stream-only").map((event) => event.isBlocked)).toEqual([false, false, false, false, isBlocked]);
});

test.each([true, false])("an ack over TCP tells whether packets are unread: %s", (hasUnread) => {
  const { swim, codec } = pair();
  const from = { address: "127.0.0.2", port: 1 };
  swim.lateness.noteUnread(hasUnread, 0);
  const ping = { type: MessageType.ping, seqNo: 7, node: "me", sourceAddr: null, sourcePort: 0, sourceNode: "" };
  const ack = { type: MessageType.ack, seqNo: 7, payload: hasUnread ? unreadHint : null };
  expect(swim.handleStreamRequest(from, ping, 0).bytes).toEqual(codec.encodeStream(ack, false, from));
});

test("a direct ack after long turns is reported, but not as a round-trip time", () => {
  const solo = pair();
  while (solo.swim.counters.stalls < 5) solo.stall(800);
  const { probes } = solo.swim.counters;
  while (solo.swim.counters.probes === probes) solo.stall(800);
  solo.stall(800);
  solo.receive({ type: MessageType.ack, seqNo: solo.sentOf(MessageType.ping).at(-1)!.seqNo, payload: null });
  expect(solo.eventsOf("ping-complete")).toMatchObject([{ isLate: true }]);
});

test.each([
  { stallMs: 0, answers: true, state: "suspect" },
  { stallMs: 2000, answers: true, state: "suspect" },
  { stallMs: 10_000, answers: true, state: "suspect" },
  { stallMs: 2000, answers: false, state: "dead" },
])("after a stall of $stallMs ms, this node's ping decides a suspicion: $state", ({ stallMs, answers, state }) => {
  const solo = pair();
  solo.receive(suspicion);
  solo.stall(stallMs);
  for (let step = 0; step < 150; step++) {
    for (const { seqNo } of answers ? solo.sentOf(MessageType.ping) : [])
      solo.receive({ type: MessageType.ack, seqNo, payload: null });
    solo.forget();
    solo.advance(100);
  }
  expect(stateOf(solo)).toBe(state);
});

test("an ack that was dropped during a pause accuses no member", () => {
  const solo = pair();
  solo.advanceUntil(() => solo.streams.length > 0);
  const { seqNo } = solo.sentOf(MessageType.ping)[0]!;
  solo.stall(30_000);
  solo.advance(15_000);
  expect(solo.swim.why("n2")).not.toContainEqual(expect.objectContaining({ type: "probe-failed", seqNo }));
});

/** A node with two peers, and a function that lets a peer refute a suspicion after `ms` and returns the lag. */
function withLateRefutations() {
  const solo = new Solo({ probeIntervalMs: 100_000 });
  solo.meet(2);
  solo.meet(3);
  const lagAfter = (n: number, ms: number) => {
    const { name, incarnation } = solo.swim.member(`n${n}`)!;
    solo.receive({ ...suspicion, node: name, incarnation });
    solo.advance(ms);
    solo.receive(aliveOf(n, { incarnation: incarnation + 1 }));
    return solo.swim.lagMs;
  };
  return { solo, lagAfter };
}

test("one member's waits count as a lag of at most 1 s, however often they repeat", () => {
  const { lagAfter } = withLateRefutations();
  expect([300, 3000, 0, 15_000, 15_000].map((ms) => lagAfter(2, ms))).toEqual([300, 1000, 1000, 1000, 1000]);
});

test("the waits of two members count up to the shorter one, and the lag halves every 20 s", () => {
  const { solo, lagAfter } = withLateRefutations();
  expect([lagAfter(2, 16_000), lagAfter(3, 3000)]).toEqual([1000, 3000]);
  solo.advance(20_000);
  expect(lagAfter(3, 0)).toBe(1500);
  // The first wait is 40 s old when this one ends.
  expect(lagAfter(3, 17_000)).toBe(4000);
});

test("a node's own stall counts fully, up to 20 s", () => {
  const solo = pair();
  solo.stall(10_000);
  expect(solo.swim.lagMs).toBeGreaterThan(9000);
  solo.stall(50_000);
  expect(solo.swim.lagMs).toBe(20_000);
});

test.each([
  { ageMs: 0, causes: ["lag", "newcomer"] },
  { ageMs: 60_000, causes: ["lag"] },
])("in a lagging pool, the verdict of a node that is $ageMs ms old waits for: $causes", ({ ageMs, causes }) => {
  const solo = new Solo({ probeIntervalMs: 1e9, suspicionMult: 1e-6, pushPullIntervalMs: 0 });
  solo.meet(2);
  solo.advance(ageMs);
  solo.receive(suspicion);
  solo.advance(900);
  solo.receive(aliveOf(2, { incarnation: 2 }));
  solo.receive({ ...suspicion, incarnation: 2 });
  solo.advance(15_000);
  const waits = solo.swim.why("n2").flatMap((one) => (one.type === "waited" ? [one.cause] : []));
  expect([[...new Set(waits)], stateOf(solo)]).toEqual([causes, "dead"]);
});

test("a lasting backlog keeps a bounded number of probes waiting", () => {
  const solo = pair({ streamPings: false, probeIntervalMs: 100, probeTimeoutMs: 50 });
  solo.swim.lateness.noteUnread(true, solo.now);
  solo.advance(20_000);
  solo.swim.lateness.noteUnread(false, solo.now);
  solo.advance(50);
  expect(solo.swim.counters.probes).toBeGreaterThan(100);
  // The 64 waiting probes fail. So does the running one, if its interval ends in these 50 ms.
  expect(solo.swim.counters.probesFailed).toBeOneOf([64, 65]);
});

test("a slow joiner neither confirms a suspicion nor ends it, until the rush is over", () => {
  const none = () => null;
  const carrier = {
    isBusy: true,
    isSwamped: true,
    offer: () => false,
    covers: () => false,
    writeAck: none,
    readAck: none,
  };
  const solo = new Solo({}, { carrier });
  solo.meet(2);
  solo.receive(suspicion);
  solo.advance(60_000);
  expect([stateOf(solo), solo.swim.counters.probesFailed]).toEqual(["suspect", 0]);
  expect(solo.swim.why("n2").at(-1)).toMatchObject({ type: "waited", cause: "rush" });
  carrier.isSwamped = false;
  solo.advance(1000);
  expect(stateOf(solo)).toBe("dead");
});

test.each([
  [4, true],
  [5, false],
])("in a lagging pool of %i, one confirmation suffices for a silent host: %s", (size, suffices) => {
  const solo = new Solo();
  for (let n = 2; n <= size; n++) solo.meet(n);
  solo.stall(2000);
  solo.advanceUntil(() => solo.eventsOf("member-suspect").length > 0);
  solo.receive({ ...suspicion, node: solo.eventsOf("member-suspect")[0]!.member.name });
  expect(solo.swim.inspect().suspicions[0]!.deadline - solo.now < 5000).toBe(suffices);
});
