/** An outdated member list revives no member: its owner withholds the entries, and tombstones stop those that are sent. */
import { MemberState, MessageType, type PushPullNode } from "@hearsay/core";
import { expect, test, vi } from "vitest";
import { aliveOf, Solo } from "../solo.ts";

const ofProcess = (id: number) => Uint8Array.of(1, 5, 2, 0, 0, 0, 0, 0, 0, id);
const entryOf = (n: number) => ({ ...aliveOf(n), name: `n${n}`, state: MemberState.alive });

/** Sends a list to the node, and returns the names in its reply. */
function exchange(solo: Solo, nodes: PushPullNode[] = []) {
  const encode = vi.spyOn(solo.codec, "encodeStream");
  const request = { type: MessageType.pushPull, join: false, nodes, userState: new Uint8Array() };
  solo.swim.handleStreamRequest({ address: "127.0.0.2", port: 1 }, request, solo.now);
  const reply = encode.mock.lastCall![0] as typeof request;
  return reply.nodes.map(({ name }) => name).sort();
}

test.each(["runs", "stops"])(
  "after a suspension in which the monotonic clock %s, only verified members are passed on",
  (clock) => {
    let wallMs = 0;
    const solo = new Solo({}, { wallNow: () => wallMs });
    exchange(solo, [2, 3, 4].map(entryOf));
    expect(exchange(solo)).toEqual(["me", "n2", "n3", "n4"]);
    wallMs += 60_000;
    solo.stall(clock === "runs" ? 60_000 : 0);
    expect(exchange(solo, [entryOf(2)])).toEqual(["me"]);
    // That list may have waited in the kernel during the suspension.
    solo.advance(600);
    expect(exchange(solo, [entryOf(2)])).toEqual(["me"]);
    const { seqNo } = solo.sentOf(MessageType.ping).find(({ node }) => node === "n3")!;
    solo.receive({ type: MessageType.ack, seqNo, payload: null });
    expect(exchange(solo)).toEqual(["me", "n2", "n3"]);
    solo.advance(1000);
    expect(solo.sentOf(MessageType.alive).map(({ node }) => node)).not.toContain("n4");
  },
);

test.each([
  { end: "leave", claim: "the old claim", id: 7, incarnation: 1, state: undefined },
  { end: "leave", claim: "a restart", id: 8, incarnation: 1, state: "alive" },
  { end: "leave", claim: "a refutation", id: 7, incarnation: 2, state: "alive" },
  { end: "failure", claim: "a healed partition", id: 7, incarnation: 1, state: "alive" },
])("after a forgotten $end, $claim gives the state $state", ({ end, id, incarnation, state }) => {
  const solo = new Solo();
  solo.meet(2, { vsn: ofProcess(7) });
  solo.receive({ type: MessageType.dead, incarnation: 1, node: "n2", from: end === "leave" ? "n2" : "n3" });
  solo.advanceUntil(() => solo.swim.member("n2") === undefined);
  solo.forget();
  for (let copy = 0; copy < 3; copy++) solo.meet(2, { incarnation, vsn: ofProcess(id) });
  expect(solo.swim.member("n2")?.state).toBe(state);
  // A process whose leave was forged must be able to refute it.
  expect(solo.sentOf(MessageType.suspect)).toHaveLength(state ? 0 : 1);
});

test.each([0, 2000])("a claim that is read %i ms after a pause, behind a further stall, is not gossiped", (stallMs) => {
  const solo = new Solo();
  exchange(solo, [2, 3].map(entryOf));
  solo.stall(60_000);
  solo.stall(stallMs);
  solo.meet(4);
  solo.advance(1000);
  expect(solo.sentOf(MessageType.alive).map(({ node }) => node)).not.toContain("n4");
  expect(exchange(solo)).toEqual(["me"]);
});

test("a suspect from an outage gets three pings and the shortest suspicion timeout after this node's return", () => {
  const solo = new Solo();
  exchange(solo, [2, 3, 4, 5].map(entryOf));
  solo.advance(16_000);
  const { name } = solo.eventsOf("member-suspect")[0]!.member;
  solo.swim.join({ address: "127.0.0.6", port: 7946 }, solo.now);
  solo.drain();
  const list = { type: MessageType.pushPull, join: false, nodes: [entryOf(6)], userState: new Uint8Array() };
  solo.swim.handleStreamReply(solo.streams.at(-1)!.id, list, solo.now);
  solo.advance(3000 + 4000 - 1);
  expect(solo.swim.member(name)!.state).toBe("suspect");
  solo.advance(1);
  expect(solo.swim.member(name)!.state).toBe("dead");
});

test.each([
  ["dead", "alive"],
  ["left", undefined],
] as const)("a joiner refuses a process that its seed lists as %s; 30 s later, the state is %s", (end, later) => {
  const solo = new Solo({ probeIntervalMs: 600_000, gossipToTheDeadMs: 30_000 });
  const vsn = ofProcess(7);
  solo.swim.join({ address: "127.0.0.2", port: 7946 }, solo.now);
  solo.drain();
  const nodes = [entryOf(2), { ...entryOf(3), vsn, state: MemberState[end] }];
  const list = { type: MessageType.pushPull, join: false, nodes, userState: new Uint8Array() };
  solo.swim.handleStreamReply(solo.streams.at(-1)!.id, list, solo.now);
  solo.advance(29_999);
  solo.meet(3, { vsn });
  expect(solo.swim.member("n3")).toBeUndefined();
  solo.advance(1);
  solo.meet(3, { vsn });
  expect(solo.swim.member("n3")?.state).toBe(later);
});
