/** Bursts of user events in a pool of five: every event arrives exactly once, with several senders and with packet loss. */
import type { SerfError } from "@hearsay/serf";
import { describe, expect, it } from "vitest";
import { type SerfNode, SerfPool } from "../serf-pool.ts";

/** Names of the events that a node received, in order of arrival. */
function arrivals(pool: SerfPool): Map<SerfNode, string[]> {
  const names = new Map<SerfNode, string[]>();
  const { onEvent } = pool.world;
  pool.world.onEvent = (node, event, now) => {
    if (event.type !== "user-event") return onEvent?.(node, event, now);
    const list = names.get(node as SerfNode) ?? [];
    names.set(node as SerfNode, list);
    list.push(event.name);
  };
  return names;
}

/** Sends `count` events from each sender as fast as its queue takes them; `meanwhile` is called every 10 ms. */
function burst(
  pool: SerfPool,
  senders: readonly SerfNode[],
  count: number,
  nameOf = (sender: number, i: number) => `${sender}:${i}`,
  meanwhile: () => void = () => {},
): void {
  const next = senders.map(() => 0);
  while (next.some((i) => i < count)) {
    for (const [s, sender] of senders.entries()) {
      try {
        for (; next[s]! < count; next[s]!++) {
          pool.world.act(sender, (serf, now) => serf.userEvent(nameOf(s, next[s]!), null, false, now));
        }
      } catch (error) {
        expect((error as SerfError).code).toBe("event-queue-full");
      }
    }
    pool.world.run(10);
    meanwhile();
  }
}

const expected = (senders: number, count: number) =>
  Array.from({ length: senders }, (_, s) => Array.from({ length: count }, (_, i) => `${s}:${i}`))
    .flat()
    .sort();

describe("a pool of five", () => {
  it.each([
    { senders: 1, count: 2000, loss: 0, withinMs: 1000 },
    { senders: 3, count: 700, loss: 0, withinMs: 1500 },
    { senders: 2, count: 500, loss: 0.1, withinMs: 60_000 },
  ])("receives everything once: $senders x $count with loss $loss", ({ senders, count, loss, withinMs }) => {
    const pool = new SerfPool({ seed: 31, loss });
    const nodes = pool.build(5);
    pool.world.run(5000);
    const names = arrivals(pool);
    const begin = pool.world.now;
    burst(pool, nodes.slice(0, senders), count);
    const hasAll = () => nodes.every((node) => names.get(node)?.length === senders * count);
    while (!hasAll() && pool.world.now < begin + withinMs) pool.world.run(50);
    pool.world.run(1000);
    for (const node of nodes) expect([...names.get(node)!].sort()).toEqual(expected(senders, count));
    expect(nodes.some((node) => node.machine.hasUnsentUserEvents)).toBe(false);
  });

  it("receives equal events as often as they were sent", () => {
    const pool = new SerfPool({ seed: 32 });
    const nodes = pool.build(5);
    const names = arrivals(pool);
    burst(pool, nodes.slice(0, 1), 300, () => "same");
    pool.world.run(3000);
    for (const node of nodes) expect(names.get(node)).toHaveLength(300);
  });

  it("delivers all events although a member fails meanwhile; a member that joins then gets all later events", () => {
    const pool = new SerfPool({ seed: 33 });
    const nodes = pool.build(5);
    pool.world.run(5000);
    const names = arrivals(pool);
    let steps = 0;
    let newcomer: SerfNode | undefined;
    let joinedAt = -1;
    const sent = () => names.get(nodes[0]!)!.length;
    burst(pool, nodes.slice(0, 1), 4000, undefined, () => {
      if (++steps === 5) pool.world.crash(nodes[4]!);
      if (steps === 10) {
        newcomer = pool.add("n9");
        pool.world.act(newcomer, (serf, now) => serf.join(nodes[1]!.endpoint, now, { ignoreOldEvents: true }));
      }
      if (joinedAt < 0 && newcomer?.events.some(({ event }) => event.type === "join-result")) joinedAt = sent();
    });
    pool.world.run(5000);
    for (const node of nodes.slice(0, 4)) expect([...names.get(node)!].sort()).toEqual(expected(1, 4000));
    expect(nodes[0]!.machine.hasUnsentUserEvents).toBe(false);
    expect(joinedAt).toBeGreaterThan(0);
    expect(joinedAt).toBeLessThan(4000);
    const later = names.get(nodes[0]!)!.slice(joinedAt);
    const received = new Set(names.get(newcomer!));
    expect(later.filter((name) => !received.has(name))).toEqual([]);
  });
});
