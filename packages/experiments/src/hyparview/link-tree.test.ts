/** The rules of the broadcasts over partial views, message by message. Whole pools are in `partial-views.slow.test.ts`. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { LinkTree } from "./link-tree.ts";
import type { TreeMessage, ViewMessage } from "./messages.ts";
import { PartialViews, viewDefaults } from "./partial-views.ts";

const broadcast = (id: number, hops = 1) => ({ type: "broadcast", id, hops }) as const;

/** A member with the neighbours a, b and c, and the messages that it sends. */
function member(active = ["a", "b", "c"]) {
  let sent: string[] = [];
  const links = { active, confirmLink: (from: string) => void sent.push(`${from} confirmed`) };
  const send = (to: string, message: TreeMessage) =>
    void sent.push(
      [to, message.type, ...("id" in message ? [message.id] : []), ...("hops" in message ? [message.hops] : [])].join(
        " ",
      ),
    );
  const take = () => {
    const all = sent;
    sent = [];
    return all;
  };
  return {
    active,
    tree: new LinkTree<string>(links, 3, send),
    flood: new LinkTree<string>(links, 3, send, false),
    take,
  };
}

test("a second copy makes its link lazy, a request makes it eager again", () => {
  const { tree, take } = member();
  expect([tree.handle("a", broadcast(1)), take()]).toEqual([
    true,
    ["a confirmed", "b broadcast 1 2", "c broadcast 1 2"],
  ]);
  expect([tree.handle("b", broadcast(1)), take()]).toEqual([false, ["b confirmed", "b prune"]]);
  tree.handle("c", { type: "prune" });
  tree.broadcast(2);
  expect(take()).toEqual(["a broadcast 2 1", "b announce 2", "c announce 2"]);
  tree.handle("b", { type: "graft", id: 2 });
  tree.handle("c", { type: "graft", id: 99 });
  expect(take()).toEqual(["b broadcast 2 1"]);
  tree.broadcast(3);
  expect(take()).toEqual(["a broadcast 3 1", "b broadcast 3 1", "c broadcast 3 1"]);
});

test("an announced broadcast that does not arrive is requested from one neighbour after the other", () => {
  const { tree, take } = member();
  for (const from of ["a", "a", "b"]) tree.handle(from, { type: "announce", id: 1 });
  expect(take()).toEqual(["a confirmed", "a confirmed", "b confirmed"]);
  expect([tree.requestMissing(), tree.requestMissing(), tree.requestMissing(), take()]).toEqual([
    true,
    false,
    false,
    ["a graft 1", "b graft 1"],
  ]);
  tree.handle("a", { type: "announce", id: 2 });
  tree.handle("b", broadcast(2));
  tree.handle("a", { type: "announce", id: 2 });
  take();
  expect([tree.requestMissing(), take()]).toEqual([false, []]);
});

test("of many announced broadcasts, the latest three are requested", () => {
  const { tree, take } = member();
  for (const id of [1, 2, 3, 4]) tree.handle("a", { type: "announce", id });
  take();
  expect([tree.requestMissing(), take()]).toEqual([false, ["a graft 2", "a graft 3", "a graft 4"]]);
});

test("a neighbour that was away is a new link, and three broadcasts are kept", () => {
  const { active, tree, take } = member();
  tree.handle("c", { type: "prune" });
  active.pop();
  tree.broadcast(1);
  active.push("c");
  take();
  tree.broadcast(2);
  expect(take()).toContain("c broadcast 2 1");
  for (const id of [3, 4]) tree.broadcast(id);
  expect([tree.handle("a", broadcast(2)), tree.handle("a", broadcast(1))]).toEqual([false, true]);
});

test("without a tree each first copy goes to all neighbours but its sender", () => {
  const { flood, take } = member();
  expect([flood.handle("a", broadcast(1, 4)), flood.handle("b", broadcast(1)), take()]).toEqual([
    true,
    false,
    ["a confirmed", "b broadcast 1 5", "c broadcast 1 5", "b confirmed"],
  ]);
  flood.broadcast(2);
  expect([take(), flood.handle("a", broadcast(2))]).toEqual([
    ["a broadcast 2 1", "b broadcast 2 1", "c broadcast 2 1"],
    false,
  ]);
  for (const id of [3, 4]) flood.broadcast(id);
  expect(flood.handle("a", broadcast(1))).toBe(true);
});

/** The views of a member, and the messages that it sends. */
function views(active: readonly number[], passive: readonly number[] = []) {
  const sent: [to: number, message: ViewMessage<number>][] = [];
  const member = new PartialViews<number>(0, viewDefaults, new Rng(1), (to, message) => void sent.push([to, message]), {
    active,
    passive,
  });
  return { member, take: () => sent.splice(0) };
}

test("a new member is accepted in any case, and introduced to all other neighbours", () => {
  const { member, take } = views([1, 2, 3, 4, 5]);
  member.handle(9, { type: "join" });
  const messages = take();
  expect(messages.map(([, { type }]) => type).sort()).toEqual([
    "accept",
    "disconnect",
    "forward-join",
    "forward-join",
    "forward-join",
    "forward-join",
  ]);
  expect(messages.find(([, { type }]) => type === "forward-join")![1]).toEqual({
    type: "forward-join",
    member: 9,
    ttl: 6,
  });
  expect([member.active.length, member.active.includes(9), member.passive.length]).toEqual([5, true, 1]);
});

test("a request for a link is refused if there is no place, unless it is urgent", () => {
  const { member, take } = views([1, 2, 3, 4, 5]);
  const reply = (from: number, isUrgent: boolean) => {
    member.handle(from, { type: "neighbour", isUrgent });
    return take().find(([to]) => to === from)![1].type;
  };
  expect([reply(8, false), reply(1, false), reply(9, true)]).toEqual(["refuse", "accept", "accept"]);
});

test("a walk ends after six steps, and leaves the new member in one passive view", () => {
  for (const [ttl, isRemembered] of [
    [4, false],
    [3, true],
  ] as const) {
    const { member, take } = views([1, 2]);
    member.handle(1, { type: "forward-join", member: 9, ttl });
    expect([take(), member.passive.includes(9)]).toEqual([
      [[2, { type: "forward-join", member: 9, ttl: ttl - 1 }]],
      isRemembered,
    ]);
  }
  const { member, take } = views([1, 2]);
  member.handle(1, { type: "forward-join", member: 9, ttl: 0 });
  expect(take()).toEqual([[9, { type: "neighbour", isUrgent: true }]]);
});

test("a shuffle names this member, three neighbours and four replacements", () => {
  const { member, take } = views([1, 2, 3, 4, 5], [11, 12, 13, 14, 15, 16]);
  member.shuffle();
  const [[, shuffle]] = take() as [[number, ViewMessage<number>]];
  const peers = shuffle.type === "shuffle" ? shuffle.peers : [];
  expect([
    peers[0],
    peers.filter((peer) => peer > 0 && peer < 10).length,
    peers.filter((peer) => peer > 10).length,
  ]).toEqual([0, 3, 4]);
  // The member at the end of the walk replies with as many of its own.
  member.handle(1, { type: "shuffle", origin: 20, peers: [20, 21], ttl: 1 });
  expect(take()).toEqual([[20, { type: "shuffle-reply", peers: expect.objectContaining({ length: 2 }) }]]);
  expect(member.passive).toEqual(expect.arrayContaining([20, 21]));
});

test("a member joins through one that is no neighbour yet, and makes place for it", () => {
  const { member, take } = views([1, 2, 3, 4, 5]);
  for (const contact of [0, 1]) member.join(contact);
  expect(take()).toEqual([]);
  member.join(9);
  expect([take().map(([, { type }]) => type), member.active.length]).toEqual([["disconnect", "join"], 4]);
});

test("a contact that has not answered gives its place to the next one", () => {
  const sent: string[] = [];
  const send = (to: number, { type }: ViewMessage<number>) => void sent.push(`${type} ${to}`);
  const member = new PartialViews<number>(0, { ...viewDefaults, activeSize: 1 }, new Rng(1), send);
  for (const contact of [1, 2]) member.join(contact);
  for (const contact of [1, 2]) member.handle(contact, { type: "accept" });
  expect([sent, member.active]).toEqual([["join 1", "join 2", "disconnect 1"], [2]]);
});
