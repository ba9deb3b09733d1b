/** The ways of a message to all subscribers. */
import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import type { ChannelContext } from "../model/types.ts";
import type { Data } from "../peers/messages.ts";
import { Subscribers } from "./subscribers.ts";

const packet: Data = {
  type: "data",
  channel: "x",
  sender: "m0",
  generation: 1,
  first: 1,
  index: 1,
  segment: undefined,
  reply: false,
  records: [],
};

type ZoneOf = (name: string) => string | undefined;

/** Sends a packet of m0 to the other members, and forwards it. Returns each packet on the way. */
function spread(count: number, zoneOf: ZoneOf, isSubscribed: boolean) {
  const names = Array.from({ length: count + 1 }, (_, i) => `m${i}`);
  const sent: { readonly from: string; readonly to: string; readonly message: Data }[] = [];
  const rng = new Rng(count);
  const subscribersOf = (name: string) => {
    const sendRun = (all: string[], message: Data) => sent.push(...all.map((to) => ({ from: name, to, message })));
    const subscribers = new Subscribers({
      name,
      rng,
      zoneOf,
      isAlive: () => true,
      transport: { sendRun, sendAhead: () => {} },
    } as unknown as ChannelContext);
    for (const other of names) if (other !== name && (isSubscribed || other !== "m0")) subscribers.add(other);
    return subscribers;
  };
  subscribersOf("m0").send([packet]);
  // Forwarded packets are added to the list meanwhile.
  for (const { from, to, message } of sent) {
    if (message.segment) subscribersOf(to).forward(from, message, message.segment);
  }
  return sent;
}

const zones: Record<string, ZoneOf> = {
  "no zones": () => undefined,
  "four zones": (name) => `z${Number(name.slice(1)) % 4}`,
  "a small and a large zone": (name) => (Number(name.slice(1)) < 5 ? "a" : "b"),
  "a zone for each member": (name) => name,
  "members without a zone": (name) => (name === "m3" ? undefined : "a"),
};

test.each(Object.entries(zones))("each subscriber gets one copy: %s", (_, zoneOf) => {
  for (const count of [1, 2, 16, 17, 40, 101]) {
    for (const isSubscribed of [true, false]) {
      const sent = spread(count, zoneOf, isSubscribed);
      expect(new Set(sent.map(({ to }) => to)).size).toBe(count);
      expect(sent).toHaveLength(count);
      // The sender itself sends a packet to each, or about as many as each of the others.
      const own = sent.filter(({ from }) => from === "m0");
      if (count <= 16) expect(own).toHaveLength(count);
      else expect(own.length).toBeLessThanOrEqual(Math.ceil(Math.sqrt(count)) + 4);
      expect(own.every(({ message }) => message.reply)).toBe(true);
    }
  }
});

test("packets are forwarded within a zone only, if there are few zones", () => {
  const zoneOf = zones["four zones"]!;
  const forwarded = spread(100, zoneOf, true).filter(({ from }) => from !== "m0");
  expect(forwarded.length).toBeGreaterThan(80);
  expect(forwarded.filter(({ from, to }) => zoneOf(from) !== zoneOf(to))).toEqual([]);
});

test("only the last of several packets is answered, and failed subscribers get none", () => {
  const sent: unknown[] = [];
  const sendRun = (all: string[], { index, reply }: Data) => sent.push(...all.map((to) => [to, index, reply]));
  const context = { name: "m0", isAlive: (name: string) => name !== "dead", transport: { sendRun } };
  const subscribers = new Subscribers(context as unknown as ChannelContext);
  for (const name of ["b", "dead", "a", "gone"]) subscribers.add(name);
  subscribers.remove("gone");
  subscribers.send([packet, { ...packet, index: 2 }]);
  expect(sent).toEqual([
    ["a", 1, false],
    ["b", 1, false],
    ["a", 2, true],
    ["b", 2, true],
  ]);
  expect([subscribers.size, subscribers.has("dead"), subscribers.has("gone")]).toEqual([3, true, false]);
});

test.each([2, 3, 4, 16, 18, 26, 37, 200])("each of %i subscribers gets the notices of two others", (count) => {
  const names = Array.from({ length: count }, (_, i) => `m${String(i).padStart(3, "0")}`);
  const predecessors = new Map(names.map((name) => [name, new Set<number>()]));
  for (const [i, name] of names.entries()) {
    const context = { name, zoneOf: () => undefined, isAlive: () => true };
    const subscribers = new Subscribers(context as unknown as ChannelContext);
    for (const other of names) if (other !== name) subscribers.add(other);
    expect(new Set(subscribers.successors).size).toBe(Math.min(2, count - 1));
    for (const successor of subscribers.successors) predecessors.get(successor)!.add(i);
  }
  for (const [name, all] of predecessors) expect(all.size, name).toBeGreaterThanOrEqual(Math.min(2, count - 1));
});

/** Each member's successors, by its name. */
function successorsOf(count: number, zoneOf: ZoneOf): Map<string, readonly string[]> {
  const names = Array.from({ length: count + 1 }, (_, i) => `m${i}`);
  const successors = names.map((name) => {
    const subscribers = new Subscribers({ name, zoneOf, isAlive: () => true } as unknown as ChannelContext);
    for (const other of names) if (other !== name) subscribers.add(other);
    return [name, subscribers.successors] as const;
  });
  return new Map(successors);
}

test.each(Object.entries(zones))("two notices in a row reach each subscriber behind a lost hop: %s", (_, zoneOf) => {
  for (const count of [17, 24, 40, 101]) {
    const hops = spread(count, zoneOf, true);
    const successors = successorsOf(count, zoneOf);
    for (const lost of hops) {
      const lacking = new Set([lost.to, ...hops.flatMap(({ from, to }) => (from === lost.to ? to : []))]);
      for (const isDead of [true, false]) {
        const isOpen = (from: string, to: string) => to !== lost.to || (!isDead && from !== lost.from);
        const notify = (holders: string[]) => [
          ...holders,
          ...holders.flatMap((from) => successors.get(from)!.filter((to) => isOpen(from, to))),
        ];
        const reached = new Set(notify(notify([...successors.keys()].filter((name) => !lacking.has(name)))));
        const unreached = [...lacking].filter((name) => !reached.has(name));
        expect(unreached, `${count} subscribers, ${lost.from} to ${lost.to}`).toEqual(isDead ? [lost.to] : []);
      }
    }
  }
});

test("notices stay within large zones", () => {
  const zoneOf = zones["four zones"]!;
  for (const [name, successors] of successorsOf(100, zoneOf))
    expect(successors.map(zoneOf)).toEqual([zoneOf(name), zoneOf(name)]);
});
