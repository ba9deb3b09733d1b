/** State exchanges and other streams of one member: what it requests and sends, and what it says when they fail. */
import { describe, expect, it } from "vitest";
import {
  MessageType,
  type PushPull,
  type PushPullNode,
  type StreamFailure,
  type StreamMessage,
  type SwimOptions,
} from "../../packages/core/src/index.ts";
import { aliveOf, Solo } from "../solo.ts";

const peer = { address: "127.0.0.2", port: 7946 };
const entryOf = (n: number, vsn: readonly number[]): PushPullNode => {
  const { node: name, ...rest } = aliveOf(n, { vsn: Uint8Array.from(vsn) });
  return { ...rest, name, state: 0 };
};
const stateOf = (nodes: PushPullNode[], rest: Partial<PushPull> = {}): PushPull => ({
  type: MessageType.pushPull,
  join: false,
  nodes,
  userState: new Uint8Array(0),
  ...rest,
});

/** A node whose join of `peer` has ended, and the error that it reports. */
function joined(end: (solo: Solo, id: number) => void, options: Partial<SwimOptions> = {}) {
  const solo = new Solo({}, options);
  const id = solo.swim.join(peer, 0);
  solo.drain();
  for (const stream of solo.streams) {
    expect(solo.swim.streamPayload(stream.id, 0)).toBeDefined();
    end(solo, stream.id);
  }
  solo.drain();
  const [result] = solo.eventsOf("join-result");
  expect(result).toMatchObject({ id, to: peer });
  return { solo, error: result!.error };
}

describe("a join that fails says why:", () => {
  it.each<[StreamFailure | undefined, string]>([
    [
      "closed",
      "closed the connection without responding (possible causes: a different label, a blocked source address, an overloaded peer, or an RPC server or service mesh sidecar on that port)",
    ],
    ["refused", "cannot be reached (connection refused)"],
    ["connect", "cannot be reached"],
    ["timeout", "did not answer in time"],
    ["not-encrypted", "sent an unencrypted reply, which this node does not accept (not-encrypted)"],
    ["decrypt-failed", "encrypted its reply with a key that this node does not have (decrypt-failed)"],
    ["msgpack-invalid", "sent an unreadable reply (msgpack-invalid)"],
  ])("%s", (reason, text) => {
    const { solo, error } = joined((solo, id) => solo.swim.handleStreamEnd(id, reason, 0));
    expect(error).toBe(`127.0.0.2:7946 ${text}`);
    expect(solo.swim.inspect().exchanges).toBe(0);
  });

  it.each<[string, StreamMessage, string]>([
    [
      "refused with a text, which is shortened and printable",
      { type: MessageType.err, error: `no\u0007 \u001b[1m\u007f${"x".repeat(300)}` },
      `127.0.0.2:7946 refused: no? ?[1m?${"x".repeat(191)}`,
    ],
    [
      "another message",
      { type: MessageType.ack, seqNo: 1, payload: null },
      "127.0.0.2:7946 responded with message type 2 instead of its state",
    ],
    [
      "members of a later protocol",
      stateOf([entryOf(2, [6, 7, 6, 0, 0, 0])]),
      'member "n2" speaks memberlist protocol 6, but the pool has no common version (one member requires at least 6, another at most 5)',
    ],
    [
      "a member that uses a version which others lack",
      stateOf([entryOf(2, [1, 5, 2, 0, 3, 3])]),
      'member "n2" speaks delegate protocol 3, outside the pool\'s common range 0 to 0',
    ],
  ])("%s", (_, reply, text) => {
    const { solo, error } = joined((solo, id) => solo.swim.handleStreamReply(id, reply, 0));
    expect(error).toBe(text);
    expect(solo.swim.memberCount).toBe(1);
  });

  it("its own program refuses the members of the other pool", () => {
    const acceptMerge = (nodes: readonly PushPullNode[]) => `no ${nodes[0]!.name} here`;
    const reply = stateOf([entryOf(2, [1, 5, 2, 0, 0, 0])]);
    const { solo, error } = joined((solo, id) => solo.swim.handleStreamReply(id, reply, 0), { acceptMerge });
    expect(error).toBe("no n2 here");
    expect(solo.eventsOf("merge-refused")).toEqual([{ type: "merge-refused", peer, reason: "no n2 here" }]);
    // That event is enough: the drop is only counted.
    expect([solo.swim.counters.drops, solo.eventsOf("dropped")]).toEqual([{ "merge-refused": 1 }, []]);
    // Only joins are checked.
    solo.swim.handleStreamRequest(peer, reply, 0);
    expect(solo.swim.memberCount).toBe(2);
  });

  it("the address is not allowed", () => {
    const { solo, error } = joined(() => {}, { isAllowed: () => false });
    expect(error).toBe("127.0.0.2:7946 is not in the allowed address ranges");
    expect(solo.streams).toEqual([]);
  });
});

describe("a stream", () => {
  const read = (solo: Solo, bytes: Uint8Array | undefined) => bytes && solo.codec.streamReader(true).push(bytes);

  it("for a join has a time limit, the member list, and the state of the layer above", () => {
    const solo = new Solo({}, { localState: (join) => Uint8Array.of(join ? 1 : 0) });
    solo.swim.join(peer, 0);
    solo.drain();
    const [request] = solo.streams;
    expect(request).toEqual({ id: request!.id, kind: "push-pull", to: peer, timeoutMs: 10_000, reply: true });
    const sent = read(solo, solo.swim.streamPayload(request!.id, 0));
    expect(sent).toMatchObject({ join: true, nodes: [{ name: "me", state: 0 }], userState: Uint8Array.of(1) });
    const { bytes } = solo.swim.handleStreamRequest(peer, stateOf([]), 0);
    expect(read(solo, bytes)).toMatchObject({ join: false, userState: Uint8Array.of(0) });
    expect(solo.swim.streamPayload(99, 0)).toBeUndefined();
  });

  it("for a user message expects no reply", () => {
    const solo = new Solo();
    solo.swim.sendUserStream(peer, Uint8Array.of(1, 2), 0);
    solo.drain();
    const [request] = solo.streams;
    expect(request).toEqual({ id: request!.id, kind: "user", to: peer, timeoutMs: 10_000, reply: false });
    const payload = Uint8Array.of(1, 2);
    expect(read(solo, solo.swim.streamPayload(request!.id, 0))).toEqual({ type: MessageType.user, payload });
    solo.swim.handleStreamEnd(request!.id, undefined, 0);
    expect(solo.swim.inspect().exchanges).toBe(0);
  });

  it("for a ping ends with the probe, and only the ack of that ping counts", () => {
    for (const [answer, reason] of [
      [1, "unexpected answer"],
      [undefined, "closed"],
    ] as const) {
      const solo = new Solo();
      solo.meet(2);
      solo.advanceUntil(() => solo.streams.length > 0);
      const { id, timeoutMs } = solo.streams[0]!;
      expect(Math.round(timeoutMs)).toBe(500);
      const { seqNo } = solo.sentOf(MessageType.ping)[0]!;
      if (answer === undefined) solo.swim.handleStreamEnd(id, undefined, solo.now);
      else solo.swim.handleStreamReply(id, { type: MessageType.ack, seqNo: seqNo + answer, payload: null }, solo.now);
      expect(solo.swim.why("n2").at(-1)).toMatchObject({ type: "stream-ping-failed", reason });
    }
  });

  it("of a peer with an unexpected or empty message gets no answer", () => {
    const solo = new Solo();
    const answer = (message: StreamMessage) => solo.swim.handleStreamRequest(peer, message, 0);
    expect(answer({ type: MessageType.err, error: "?" })).toEqual({ bytes: undefined });
    expect(answer({ type: MessageType.user, payload: new Uint8Array(0) })).toEqual({ bytes: undefined });
    solo.drain();
    expect(solo.events).toEqual([{ type: "dropped", reason: "stream-unexpected", peer: "127.0.0.2:7946" }]);
  });

  it("with entries that the decoder has left out counts each", () => {
    const solo = new Solo();
    solo.swim.handleStreamRequest(peer, stateOf([], { refusals: ["meta-too-long", "name-invalid"] }), 0);
    expect(solo.swim.counters.drops).toEqual({ "meta-too-long": 1, "name-invalid": 1 });
  });

  it("of an unhealthy node that others suspect lists the node as suspect, so that no newcomer takes it for alive", () => {
    const solo = new Solo();
    const listed = () => {
      const state = read(solo, solo.swim.handleStreamRequest(peer, stateOf([]), 0).bytes) as PushPull;
      return state.nodes.map((node) => `${node.name} ${node.state}`).sort();
    };
    solo.meet(2);
    solo.swim.setHealthy(false);
    expect(listed()).toEqual(["me 0", "n2 0"]);
    solo.receive({ type: MessageType.suspect, incarnation: 1, node: "me", from: "n2" });
    expect(listed()).toEqual(["me 1", "n2 0"]);
    solo.swim.setHealthy(true);
    expect(listed()).toEqual(["me 0", "n2 0"]);
  });
});
