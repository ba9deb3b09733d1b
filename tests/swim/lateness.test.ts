/** A node that is behind with its timers or its packets keeps working, and accuses no member of a packet that it has not read. */
import { MessageType } from "@hearsay/core";
import { expect, test } from "vitest";
import { unreadHint } from "../../packages/core/src/blocked-packets.ts";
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
  solo.advance(100);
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
  { overload: "before its deadline", swampedMs: 0, answers: true, state: "suspect" },
  { overload: "after its deadline", swampedMs: 10_000, answers: true, state: "suspect" },
  { overload: "before its deadline", swampedMs: 0, answers: false, state: "dead" },
])("if an overload ends $overload, pings decide a suspicion: $state", ({ swampedMs, answers, state }) => {
  const carrier = {
    isBusy: true,
    isSwamped: true,
    offer: () => false,
    covers: () => false,
    writeAck: () => null,
    readAck: () => null,
  };
  const solo = new Solo({}, { carrier });
  solo.meet(2);
  solo.receive(suspicion);
  solo.stall(2000);
  solo.advance(swampedMs);
  carrier.isSwamped = false;
  for (let step = 0; step < 150; step++) {
    for (const { seqNo } of answers ? solo.sentOf(MessageType.ping) : [])
      solo.receive({ type: MessageType.ack, seqNo, payload: null });
    solo.forget();
    solo.advance(100);
  }
  expect(stateOf(solo)).toBe(state);
});
