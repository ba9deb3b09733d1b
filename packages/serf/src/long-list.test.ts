/** A long member list is merged in slices. Nothing that happens between two slices may take a part for the whole list. */
import { MemberState, MessageType, type PushPull } from "@hearsay/core";
import { expect, test } from "vitest";
import { encodeState } from "./model/encode.ts";
import { SerfType } from "./model/messages.ts";
import { encodeTags } from "./model/tags.ts";
import { Solo } from "./testing/solo.ts";

const size = 1000;
const seed = { address: "10.0.0.2", port: 7946 };

function listOf(prefix: string): PushPull {
  const nodes = Array.from({ length: size }, (_, i) => ({
    name: `${prefix}${i + 2}`,
    addr: Uint8Array.of(10, prefix.charCodeAt(0), i >> 8, i & 0xff),
    port: 7946,
    meta: encodeTags({ role: "web" }),
    incarnation: 1,
    state: MemberState.alive,
    vsn: Uint8Array.of(1, 5, 2, 2, 5, 5),
  }));
  const statusLTimes = new Map(nodes.map(({ name }) => [name, 40]));
  const clocks = { lTime: 50, eventLTime: 60, queryLTime: 70 };
  const userState = encodeState({ ...clocks, statusLTimes, leftMembers: [], events: [] });
  return { type: MessageType.pushPull, join: true, nodes, userState };
}

/** A node whose seeds have just replied with these lists. */
function joiner(lists = [listOf("n")]): Solo {
  const solo = new Solo({}, { settleIntervalMs: 1000 });
  const { serf } = solo;
  const ids = lists.map(() => {
    serf.join(seed, 0);
    const { id } = serf.pollStream()!;
    serf.streamPayload(id, 0);
    return id;
  });
  for (const [i, id] of ids.entries()) serf.handleStreamReply(id, lists[i]!, 0);
  solo.drain();
  return solo;
}

const countOf = ({ events }: Solo, wanted: string) => events.filter(({ type }) => type === wanted).length;

test("each call lists a bounded number of members, and the join ends after the last", () => {
  const solo = joiner([listOf("n"), listOf("m")]);
  const joins = [countOf(solo, "member-join")];
  while (countOf(solo, "join-result") < 2) {
    expect(countOf(solo, "join-result")).toBe(Math.floor(joins.at(-1)! / size));
    solo.advance(1);
    joins.push(countOf(solo, "member-join"));
  }
  expect(Math.max(...joins.map((count, i) => count - (joins[i - 1] ?? 0)))).toBe(256);
  // A long merge is no sign of a busy seed.
  expect(solo.serf.swim.latestJoinMs).toBe(0);
  expect(solo.serf.members().filter(({ statusLTime }) => statusLTime === 40)).toHaveLength(2 * size);
});

test("the node has the pool's clocks from the first slice on, so that peers accept its events", () => {
  const solo = joiner();
  const { serf } = solo;
  solo.advance(1);
  expect(serf.swim.isMergingFirstList).toBe(true);
  expect(serf.stats()).toMatchObject({ memberTime: 50, eventTime: 60, queryTime: 70 });
});

test("a death that is gossiped before the member's slice is not lost", () => {
  const solo = joiner();
  solo.lose(900);
  solo.advance(100);
  expect(solo.serf.member("n900")?.status).toBe("failed");
});

test("a peer's push/pull gets the whole list", () => {
  const solo = joiner();
  const state = new TextDecoder().decode(solo.exchange(new Uint8Array(0), true));
  expect(state).toContain(`n${size + 1}`);
  expect(solo.serf.swim.isMergingFirstList).toBe(false);
});

test("a leave before the first slice is announced, because the seed lists this node", () => {
  const solo = joiner();
  solo.act((serf, now) => serf.leave(now));
  solo.advance(10_000);
  expect(solo.distinct(SerfType.leave)).toHaveLength(1);
});

test("a leave outranks this node's earlier process, which a later slice lists", () => {
  const list = listOf("n");
  const earlier = { ...list.nodes[0]!, name: "n1", addr: Uint8Array.of(10, 0, 0, 1), incarnation: 7 };
  const solo = joiner([{ ...list, nodes: [...list.nodes, earlier] }]);
  solo.advance(1);
  solo.act((serf, now) => serf.leave(now));
  expect(solo.serf.local().incarnation).toBeGreaterThan(7);
});

test("no exchange begins during the merge, or at the early time of a small pool", () => {
  const solo = joiner();
  const { swim } = solo.serf;
  expect(swim.syncWith(seed, true, 0)).toBe(false);
  solo.advance(2001);
  expect([swim.aliveCount, swim.counters.pushPulls]).toEqual([size + 1, 1]);
});

test("a list without changes needs no slices", () => {
  const solo = joiner();
  solo.advance(100);
  const { serf } = solo;
  serf.join(seed, solo.now);
  solo.act(() => serf.handleStreamReply(serf.pollStream()!.id, listOf("n"), solo.now));
  expect(countOf(solo, "join-result")).toBe(2);
});

test("all views of a member share its tags, until they change", () => {
  const solo = joiner();
  solo.advance(100);
  const { tags } = solo.serf.member("n2")!;
  expect(solo.serf.member("n2")!.tags).toBe(tags);
  solo.meet(3, { node: "other", meta: encodeTags({ role: "web" }) });
  solo.meet(3, { node: "other", meta: encodeTags({ role: "wab" }), incarnation: 2 });
  expect(solo.serf.member("other")!.tags).toEqual({ role: "wab" });
});
