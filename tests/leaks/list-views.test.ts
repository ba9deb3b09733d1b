/** The entries of a decoded member list are views of its bytes. One stored view would keep the whole list in memory. */
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { MemberState, MessageType, type PushPull, type PushPullNode } from "@hearsay/core";
import { createCodec } from "@hearsay/wire";
import { expect, test } from "vitest";
import { aliveOf, Solo } from "../solo.ts";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc");

const entryOf = (n: number, changes: Partial<PushPullNode> = {}): PushPullNode => ({
  ...aliveOf(n),
  name: `n${n}`,
  state: MemberState.alive,
  meta: new Uint8Array(100).fill(n),
  vsn: Uint8Array.of(1, 5, 2, 0, 0, 0, 0, 0, 0, n),
  ...changes,
});

/** Gives the node a list as a request, or as the reply to its join. Returns a weak reference to the list's memory. */
function receive(solo: Solo, nodes: PushPullNode[], as: "request" | "reply") {
  const peer = { address: "127.0.0.2", port: 7946 };
  // A decoder refers to its latest input, so each list gets a codec of its own.
  const codec = createCodec({});
  const bytes = codec.encodeStream(
    { type: MessageType.pushPull, join: true, nodes, userState: new Uint8Array() },
    true,
  );
  const list = codec.streamReader(true).push(bytes.slice()) as PushPull;
  if (as === "request") solo.swim.handleStreamRequest(peer, list, solo.now);
  else {
    solo.swim.join(peer, solo.now);
    solo.drain();
    solo.swim.handleStreamReply(solo.streams.at(-1)!.id, list, solo.now);
  }
  solo.drain();
  return new WeakRef(list.nodes[0]!.addr!.buffer);
}

test.each(["request", "reply"] as const)("members, tombstones and events hold no view of a %s", async (as) => {
  const solo = new Solo();
  const elsewhere = Uint8Array.of(127, 0, 0, 99);
  const first = [
    ...[2, 3, 4, 5, 6].map((n) => entryOf(n)),
    entryOf(7, { state: MemberState.suspect }),
    entryOf(8, { state: MemberState.dead }),
    entryOf(9, { state: MemberState.left }),
  ];
  const second = [
    entryOf(3, { incarnation: 2, meta: Uint8Array.of(33) }),
    entryOf(4, { incarnation: 2, addr: elsewhere }),
    entryOf(5, { state: MemberState.left }),
    entryOf(6, { state: MemberState.dead }),
    entryOf(1, { name: "me", incarnation: 5, addr: elsewhere }),
  ];
  const lists = [first, second].map((nodes) => receive(solo, nodes, as));

  // A WeakRef keeps its target until the end of the current task.
  await setImmediate();
  collectGarbage();
  expect(lists.map((list) => list.deref())).toEqual([undefined, undefined]);
  expect(solo.events.map(({ type }) => type)).toEqual(
    expect.arrayContaining(["member-join", "member-update", "member-leave"]),
  );
  expect(solo.swim.member("n3")!.meta).toEqual(Uint8Array.of(33));
});
