/** Which members of a zone pass on the messages of a channel over several zones. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import { Senders } from "../model/senders.ts";
import type { ChannelContext } from "../model/types.ts";
import type { Data } from "../peers/messages.ts";
import type { Retransmitter } from "../repair/retransmitter.ts";
import type { Reports } from "../subscribers/reports.ts";
import { ZoneLink } from "./zone-link.ts";

const bridge = { isBridge: true, isUser: false };
const user = { isBridge: false, isUser: true };

/** A member of the zone `home`, which knows three bridges in each of two other zones. */
function setUp(name = "a.home") {
  const dead = new Set<string>();
  const sent: string[] = [];
  const offers: unknown[] = [];
  const answers: string[] = [];
  const far = ["us", "eu"].flatMap((zone) => [1, 2, 3].map((i) => `${i}.${zone}`));
  const context = {
    name,
    generation: 1,
    rng: new Rng(1),
    retention: { maxMessages: 10, maxBytes: 1000, maxAgeMs: 1000 },
    others: { bridges: () => far },
    now: () => 0,
    isAlive: (member: string) => !dead.has(member),
    send: (to: string, { first, droppedMs }: Data) => {
      sent.push(to);
      offers.push([first, droppedMs]);
    },
  } as unknown as ChannelContext;
  const retransmitter = { noteSent: () => {} } as unknown as Retransmitter;
  const handshakes: unknown[] = [];
  const reports = {
    send: (to: string) => void answers.push(to),
    sendDigest: () => {},
    greet: (...greeting: unknown[]) => void handshakes.push(greeting),
  } as unknown as Reports;
  const senders = new Senders(context, 0);
  const link = new ZoneLink(context, senders, retransmitter, reports, () => false);
  const open = () => {
    link.open(false, 0);
    for (const from of far) link.handle(from, hello, 0);
    answers.length = 0;
  };
  /** Where this member sends a new message of a sender. */
  const pass = (sender: string) => {
    link.send({ ...packet, sender }, 0);
    return sent.splice(0);
  };
  return { link, senders, dead, offers, answers, handshakes, open, pass };
}

const hello = { type: "hello", channel: "c", subscribed: true, ageMs: 0, all: false } as const;
const packet: Omit<Data, "sender"> = {
  type: "data",
  channel: "c",
  generation: 1,
  first: 1,
  index: 1,
  segment: [0, 4],
  reply: false,
  records: [{ seq: 1, isEnd: true, bytes: new Uint8Array(1) }],
};

test("each message leaves its zone through one bridge, to one bridge of each other zone", () => {
  const names = ["a.home", "b.home", "c.home"];
  const bridges = names.map((name) => {
    const one = setUp(name);
    one.open();
    for (const other of names) if (other !== name) one.link.note(other, bridge);
    return one;
  });
  const passing = new Set<number>();
  for (let i = 0; i < 30; i++) {
    const sent = bridges.map(({ pass }) => pass(`s${i}.home`));
    expect(sent.flat().map((name) => name.slice(2))).toEqual(["us", "eu"]);
    passing.add(sent.findIndex((to) => to.length > 0));
  }
  expect(passing.size).toBe(3);
  // A bridge sends its own messages itself, and none of other zones.
  for (const [i, name] of names.entries())
    expect(bridges.map(({ pass }) => pass(name).length)).toEqual([0, 1, 2].map((n) => (n === i ? 2 : 0)));
  expect(bridges.flatMap(({ pass }) => pass("1.us"))).toEqual([]);
  // The others take over from bridges that have failed.
  for (const name of ["b.home", "c.home"]) bridges[0]!.dead.add(name);
  for (let i = 0; i < 30; i++) expect(bridges[0]!.pass(`s${i}.home`)).toHaveLength(2);
});

test("with each message, other zones learn which earlier ones can be had: from the sender, or from this bridge", () => {
  const offerOf = (own: { keeps: number; droppedMs?: number }, packetOfSender: Pick<Data, "first" | "droppedMs">) => {
    const { link, senders, offers, open } = setUp();
    open();
    const log = senders.obtain("s.home").startAt(1, { index: 0, seq: 0 }, 0);
    const record = { isEnd: true, bytes: new Uint8Array(1) };
    for (let seq = 1; seq <= 4; seq++) log.add(seq, { ...record, seq, ageMs: 500 - seq }, 0);
    while (log.read());
    log.evict(0, { maxMessages: own.keeps, maxBytes: 1000, maxAgeMs: 1000 });
    if (own.droppedMs) log.noteDropped(-own.droppedMs);
    link.send({ ...packet, ...packetOfSender, sender: "s.home", index: 4 }, 0);
    return offers[0];
  };
  // The sender keeps less than this bridge, as much, and more.
  expect(offerOf({ keeps: 4 }, { first: 3, droppedMs: 498 })).toEqual([1, 0]);
  expect(offerOf({ keeps: 2 }, { first: 3, droppedMs: 498 })).toEqual([3, 498]);
  expect(offerOf({ keeps: 2 }, { first: 1, droppedMs: 0 })).toEqual([1, 0]);
  // An earlier process of the sender has published messages that no member has any more.
  expect(offerOf({ keeps: 4, droppedMs: 900 }, { first: 1, droppedMs: 0 })).toEqual([1, 900]);
});

test("only a bridge passes messages on", () => {
  const { link, open, pass } = setUp();
  expect([link.isBridge, pass("s.home"), link.nextDeadline()]).toEqual([false, [], Number.POSITIVE_INFINITY]);
  open();
  expect([link.isBridge, pass("s.home").length, link.nextDeadline()]).toEqual([true, 2, 0]);
  link.close();
  expect([link.isBridge, pass("s.home"), link.nextDeadline()]).toEqual([false, [], Number.POSITIVE_INFINITY]);
});

test("bridges and users of the zone count while they live, and as they last said", () => {
  const { link, dead } = setUp();
  link.note("b.home", bridge);
  link.note("c.home", user);
  expect([link.bridges, link.hasBridge("b.home"), link.hasBridge("c.home"), link.users]).toEqual([
    ["b.home"],
    true,
    false,
    ["c.home"],
  ]);
  for (const name of ["b.home", "c.home"]) dead.add(name);
  expect([link.bridges, link.users]).toEqual([[], []]);
  dead.clear();
  link.note("b.home", user);
  link.note("c.home");
  expect([link.bridges, link.users]).toEqual([[], ["b.home"]]);
  link.remove("b.home");
  expect(link.users).toEqual([]);
  link.note("b.home", bridge);
  link.remove("b.home");
  expect([link.hasBridge("b.home"), link.bridges]).toEqual([false, []]);
});

test("a channel is refused while living bridges refuse it, and no other one takes part", () => {
  const { link, dead, open } = setUp();
  link.note("b.home", undefined, true);
  link.note("c.home", undefined, true);
  expect(link.refusing).toEqual(["b.home", "c.home"]);
  dead.add("b.home");
  link.note("d.home", bridge);
  expect(link.refusing).toEqual([]);
  link.remove("d.home");
  expect(link.refusing).toEqual(["c.home"]);
  link.note("c.home", user);
  dead.clear();
  expect(link.refusing).toEqual(["b.home"]);
  open();
  expect(link.refusing).toEqual([]);
});

test("a new bridge greets all bridges of other zones", () => {
  const { link, handshakes } = setUp();
  link.open(false, 0);
  link.handleTimeout(0);
  expect(handshakes).toEqual(["1.us", "2.us", "3.us", "1.eu", "2.eu", "3.eu"].map((name) => [name, 0, false]));
});

test("a greeting of another zone is answered; messages and comparisons are handled like those of this zone", () => {
  const { link, answers, open } = setUp();
  open();
  const positions = {
    ...hello,
    type: "positions",
    reply: false,
    more: false,
    range: undefined,
    positions: [],
  } as const;
  expect(link.handle("1.us", hello, 0)).toBe(true);
  expect(answers).toEqual(["1.us"]);
  expect(link.handle("1.us", { ...positions, greeting: true }, 0)).toBe(true);
  expect(link.handle("1.us", { ...positions, greeting: false }, 0)).toBe(false);
  expect(link.handle("1.us", { ...packet, sender: "s.us" }, 0)).toBe(false);
  expect(answers).toHaveLength(1);
});
