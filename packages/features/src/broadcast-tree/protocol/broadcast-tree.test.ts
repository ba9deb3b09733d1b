/** The limits and times of one member of the broadcast tree. Whole pools are in `tests/extensions/broadcast-tree.slow.test.ts`. */
import { Rng } from "@hearsay/core";
import { type CapablePeer, CapablePeers } from "@hearsay/mesh/peers/capable-peers";
import { OwnZone } from "@hearsay/mesh/peers/own-zone";
import { SerfType } from "@hearsay/serf";
import { beforeEach, expect, test } from "vitest";
import { BroadcastTree } from "./broadcast-tree.ts";
import { decodeTreeParts, encodeTreeParts, idOf, type TreeParts } from "./messages.ts";
import { neighbourRing } from "./neighbours.ts";

const names = Array.from({ length: 20 }, (_, i) => `m${i}`);
function neighboursAmong(members: readonly string[]): string[] {
  const withoutZone = () => undefined;
  return [...new Set(neighbourRing("me", withoutZone, () => members).nearest)];
}
const neighbours = neighboursAmong(names);
const strangers = names.filter((name) => !neighbours.includes(name));
const [near, second] = neighbours as [string, string];
const peerOf = (name: string): CapablePeer => ({ name, endpoint: { address: name, port: 1 }, can: "t", alive: true });
/** A user event of Serf: its type is 3. */
const eventOf = (id: number, length = 4) => Uint8Array.from({ length }, (_, i) => [3, id, id >> 8][i] ?? 0);

let tree: BroadcastTree;
let sent: { readonly at: number; readonly to: string; readonly parts: TreeParts }[];
let delivered: number;
let now: number;
let peers: CapablePeers;
/** Serf takes a received broadcast, refuses it for good, or cannot take it yet. */
let answer: "takes" | "refuses" | "waits";
/** Numbers of the broadcasts that were sent, with the time. */
let done: string[];
/** Time that the members outside the tree need for a packet: ms. */
let outsideMs: number;
let outside: string[];

beforeEach(() => {
  [sent, delivered, now, answer, done, outsideMs, outside] = [[], 0, 0, "takes", [], 0, []];
  peers = new CapablePeers();
  for (const name of names) peers.set(peerOf(name));
  tree = new BroadcastTree({
    gossipIntervalMs: 200,
    name: "me",
    rng: new Rng(1),
    peers,
    zone: new OwnZone("me", {}),
    maxBytes: 1200,
    deliver(broadcast) {
      delivered++;
      return answer === "takes" ? tree.broadcast(broadcast, 0, now) : answer === "refuses";
    },
    sendOutside(broadcasts) {
      outside.push(`${now} ${broadcasts.map((one) => one[1])}`);
      return outsideMs;
    },
    onSent: (number) => void done.push(`${now} ${number}`),
    send: ({ address }, message) => void sent.push({ at: now, to: address, parts: decodeTreeParts(message)! }),
  });
});

/** Runs all deadlines up to `end`. Returns the parts of this kind that were sent, as "time receiver". */
function run(end: number, kind: "broadcasts" | "have" | "ask" | "graft" | "prune"): string[] {
  sent = [];
  tree.flush(now);
  for (let i = 0; i < 999 && tree.nextDeadline() <= end; i++) {
    now = Math.max(now, tree.nextDeadline());
    tree.handleTimeout(now);
  }
  now = end;
  return sent.flatMap(({ at, to, parts }) => {
    const count = kind === "prune" ? Number(parts.prune) : parts[kind].length;
    return new Array<string>(count).fill(`${at} ${to}`);
  });
}

const receive = (from: string, parts: Partial<TreeParts>) => {
  const whole = { broadcasts: [], have: [], ask: [], graft: [], prune: false, ...parts };
  for (const message of encodeTreeParts(whole, 1200)) {
    tree.onMessage(peerOf(from), message, now);
    // The bytes are only borrowed.
    message.fill(0xee);
  }
};

test("a broadcast goes to the neighbours at once, and those that do not confirm it are asked for six seconds", () => {
  expect(tree.broadcast(eventOf(1), 0, 0)).toBe(true);
  expect(run(0, "broadcasts").sort()).toEqual(neighbours.map((name) => `0 ${name}`).sort());
  for (const name of neighbours.slice(1)) receive(name, { have: [idOf(eventOf(1))] });
  const asked = run(60_000, "ask");
  const times = asked.filter((line) => line.endsWith(` ${near}`)).map((line) => Number(line.split(" ")[0]));
  expect([...new Set(times)]).toEqual([225, 625, 1425, 3025, 6225]);
  // From the second time on, a random member is asked, too. It may be the same neighbour.
  expect(asked).toHaveLength(9);
});

test("a missing broadcast is requested from each member that has announced it, twice", () => {
  const id = idOf(eventOf(7));
  for (const name of [near, second, near]) receive(name, { have: [id] });
  expect(run(60_000, "graft")).toEqual([`25 ${near}`, `125 ${second}`, `225 ${near}`, `325 ${second}`]);
  for (const name of names.slice(0, 6)) receive(name, { have: [idOf(eventOf(8))] });
  expect(run(70_000, "graft")).toHaveLength(2 * 4);
  // A member that asks has waited already.
  receive(strangers[0]!, { ask: [id] });
  expect(run(70_100, "graft")).toEqual([`70000 ${strangers[0]}`, `70100 ${strangers[0]}`]);
});

test("a broadcast is sent again on request, up to 16 times within 30 s, and only to members that may lack it", () => {
  tree.broadcast(eventOf(1), 0, 0);
  run(0, "broadcasts");
  const graft = (from: string) => receive(from, { graft: [idOf(eventOf(1))] });
  graft(strangers[0]!);
  graft(near);
  expect(run(10, "broadcasts")).toEqual([`5 ${near}`]);
  receive(second, { have: [idOf(eventOf(1))] });
  graft(second);
  for (let i = 0; i < 20; i++) graft(near);
  expect(run(20, "broadcasts")).toHaveLength(15);
  tree.broadcast(eventOf(2), 0, 20);
  run(30_019, "broadcasts");
  receive(near, { graft: [idOf(eventOf(2))] });
  expect(run(30_019, "broadcasts")).toHaveLength(1);
  tree.handleTimeout((now = 30_020));
  receive(near, { graft: [idOf(eventOf(2))] });
  expect(run(30_030, "broadcasts")).toEqual([]);
});

test("a second copy ends the use of a link, but not of the last one", () => {
  const copies = { broadcasts: [eventOf(1)] };
  for (const name of neighbours) receive(name, copies);
  expect([delivered, run(100, "prune").length]).toEqual([1, neighbours.length - 1]);
  tree.broadcast(eventOf(2), 0, now);
  expect(run(now, "broadcasts")).toEqual([`100 ${near}`]);
  receive(near, { prune: true });
  tree.broadcast(eventOf(3), 0, now);
  expect(run(now + 10, "broadcasts")).toEqual([]);
});

test("of many broadcasts, the latest 4096 or 1 MiB are kept", () => {
  const keptOf = (count: number, length: number) => {
    for (let i = 0; i < count; i++) tree.broadcast(eventOf(i, length), 0, now);
    // A kept one is refused.
    return Array.from({ length: count }, (_, i) => i).filter((i) => !tree.broadcast(eventOf(i, length), 0, now)).length;
  };
  expect(keptOf(4096, 4)).toBe(4096);
  tree.broadcast(eventOf(5000), 0, now);
  expect(tree.broadcast(eventOf(0), 0, now)).toBe(true);
  for (let i = 0; i < 1100; i++) tree.broadcast(eventOf(i, 1000), 0, now);
  expect([52, 51].map((i) => tree.broadcast(eventOf(i, 1000), 0, now))).toEqual([false, true]);
});

test("gossip carries what is too large for the tree", () => {
  const isCarried = (length: number) => tree.broadcast(eventOf(length, length), 0, 0);
  expect([isCarried(1196), isCarried(1197)]).toEqual([true, false]);
  for (const name of names) tree.onPeer(name, 0);
  expect(tree.onMessage(peerOf(near), Uint8Array.of(0xef, 2, 0), 0)).toBe(false);
});

test("a member that asks is told what this one has, or requested for it", () => {
  tree.broadcast(eventOf(1), 0, 0);
  run(500, "have");
  receive(strangers[0]!, { ask: [idOf(eventOf(1))] });
  expect(run(600, "have")).toEqual([`525 ${strangers[0]}`]);
});

test("a received broadcast goes to the neighbours that have not announced it", () => {
  receive(second, { have: [idOf(eventOf(1))] });
  receive(near, { broadcasts: [eventOf(1)] });
  expect(new Set(run(100, "broadcasts").map((line) => line.split(" ")[1]))).toEqual(new Set(neighbours.slice(2)));
});

test("what Serf refuses is not handed to it again; what it cannot take yet is", () => {
  answer = "waits";
  for (const name of [near, second]) receive(name, { broadcasts: [eventOf(1)] });
  expect(delivered).toBe(2);
  answer = "refuses";
  for (const name of [near, second]) receive(name, { broadcasts: [eventOf(1)] });
  expect(delivered).toBe(3);
  // The senders learn that this member needs it no more.
  expect(run(1000, "have")).toContain(`25 ${near}`);
});

test("a copy of this member's own broadcast does not end the use of a link", () => {
  tree.broadcast(eventOf(1), 0, 0);
  run(0, "broadcasts");
  receive(near, { broadcasts: [eventOf(1)] });
  expect(run(1000, "prune")).toEqual([]);
});

test("the sender of a broadcast learns once that it was sent; a burst leaves in one packet every 5 ms", () => {
  for (let i = 1; i <= 5; i++) tree.broadcast(eventOf(i, 500), i, 0);
  run(100, "broadcasts");
  expect(done).toEqual(["0 1", "0 2", "5 3", "5 4", "10 5"]);
  // Of many waiting broadcasts, an eighth leaves at once.
  done = [];
  for (let i = 0; i < 100; i++) tree.broadcast(eventOf(1000 + i, 500), i, 100);
  run(100, "broadcasts");
  expect(done).toHaveLength(12);
});

test("members outside the tree get each broadcast twice, and time for it", () => {
  outsideMs = 100;
  for (const [i, at] of [0, 1].entries()) tree.broadcast(eventOf(i + 1), i, at);
  run(0, "broadcasts");
  tree.broadcast(eventOf(3), 3, 0);
  run(10_000, "broadcasts");
  const [first, next, ...again] = outside.map((line) => line.split(" ")) as [string[], string[], ...string[][]];
  expect([first, next]).toEqual([
    ["0", "1,2"],
    ["100", "3"],
  ]);
  expect(again.map(([, what]) => what).sort()).toEqual(["1,2", "3"]);
  for (const [at, what] of again) {
    const since = Number(at) - (what === "3" ? 100 : 0);
    expect([since >= 200, since <= 600]).toEqual([true, true]);
  }
});

test("a new neighbour is asked for the broadcasts of the last two seconds", () => {
  for (const [i, at] of [1, 1000].entries()) {
    run(at, "have");
    tree.broadcast(eventOf(i), 0, at);
  }
  run(2500, "have");
  for (const name of neighbours) receive(name, { have: [0, 1].map((i) => idOf(eventOf(i))) });
  peers.set({ ...peerOf(near), alive: false });
  tree.onPeer(near, now);
  const asked = run(2800, "ask");
  expect(asked).toHaveLength(1);
  expect(neighbours).not.toContain(asked[0]!.split(" ")[1]);
  expect(sent.flatMap(({ parts }) => parts.ask)).toEqual([idOf(eventOf(1))]);
});

test.each<readonly [string, CapablePeer]>([
  ["a neighbour fails", { ...peerOf(near), alive: false }],
  ["a neighbour stops using the tree", { ...peerOf(near), can: "" }],
  ...["new1", "new2", "new3", "new4"].map((name) => [`${name} joins`, peerOf(name)] as const),
])("broadcasts go to the present neighbours only, after %s", (_, changed) => {
  tree.broadcast(eventOf(1), 0, now);
  run(60_000, "broadcasts");
  peers.set(changed);
  tree.onPeer(changed.name, now);
  const members = changed.name === near ? names.filter((name) => name !== near) : [...names, changed.name];
  tree.broadcast(eventOf(2), 0, now);
  const expected = neighboursAmong(members).map((name) => `${now} ${name}`);
  expect(run(now, "broadcasts").sort()).toEqual(expected.sort());
});

test("queries are delayed by up to 10 ms at each member, so that not all answer at once", () => {
  const delays = Array.from({ length: 50 }, (_, i) => {
    now = 1000 * i;
    tree.broadcast(Uint8Array.of(SerfType.query, i), i, now);
    run(now + 50, "broadcasts");
    return Number(done.at(-1)!.split(" ")[0]) - 1000 * i;
  });
  expect([Math.max(...delays) > 8, Math.max(...delays) <= 10, Math.min(...delays) < 2]).toEqual([true, true, true]);
});

test("an unknown sender's broadcasts are passed on, and its other parts have no effect", () => {
  const id = idOf(eventOf(1));
  receive("unknown", { have: [id], ask: [id], graft: [id], prune: true });
  expect(tree.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  receive("unknown", { broadcasts: [eventOf(1)] });
  expect(run(100, "broadcasts").sort()).toEqual(neighbours.map((name) => `0 ${name}`).sort());
  expect(sent.map(({ to }) => to)).not.toContain("unknown");
});

test("a broadcast of this member is unconfirmed until a neighbour announces it, or until it expires", () => {
  tree.broadcast(eventOf(1), 0, 0);
  tree.broadcast(eventOf(2), 0, 0);
  tree.broadcast(eventOf(3), 0, 0, 100);
  receive(near, { have: [idOf(eventOf(1))], broadcasts: [eventOf(4)] });
  expect(tree.unconfirmed(100)).toEqual([eventOf(2)]);
});

test("an expired broadcast is not offered, not sent on request, and not sent after a pause", () => {
  tree.broadcast(eventOf(1), 0, 0, 1000);
  run(1000, "ask");
  expect(run(10_000, "ask")).toEqual([]);
  receive(near, { graft: [idOf(eventOf(1))] });
  tree.broadcast(eventOf(2), 2, now, now + 1000);
  now += 1000;
  expect(run(20_000, "broadcasts")).toEqual([]);
  expect([outside, done.at(-1)]).toEqual([["0 1"], "11000 2"]);
});
