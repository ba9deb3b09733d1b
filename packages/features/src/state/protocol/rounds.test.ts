/** Whom a node contacts in its rounds of anti-entropy, and when. */

import { Rng } from "@hearsay/core";
import { expect, test } from "vitest";
import type { StateConfig } from "./config/config.ts";
import { ReplicatedState } from "./replicated-state.ts";
import { inspect } from "./testing/internals.ts";
import { bytes, endpointOf, wallStartMs } from "./testing/net.ts";

/** A node with a key, which hears from no member. Peers from port 10 on are dead, and 20 is a seed. */
function start(peers: readonly number[], config: Partial<StateConfig> = {}, seed = 1) {
  const node = new ReplicatedState({
    name: "n",
    generation: 1,
    rng: new Rng(seed),
    config: { gossipNodes: 0, ...config },
  });
  node.start(0, wallStartMs);
  for (const port of peers) node.setPeer(`p${port}`, endpointOf(port), port < 10 ? "alive" : "dead", 0);
  return node;
}

/** The ports contacted in each round until a time. */
function roundsUntil(node: ReplicatedState, end: number): { at: number; to: number[] }[] {
  const rounds: { at: number; to: number[] }[] = [];
  for (let at = node.nextDeadline(); at <= end; at = node.nextDeadline()) {
    node.handleTimeout(at);
    const to: number[] = [];
    for (let packet = node.pollPacket(); packet; packet = node.pollPacket()) to.push(packet.to.port);
    if (to.length > 0) rounds.push({ at, to });
  }
  return rounds;
}

const portsOf = (rounds: readonly { to: number[] }[]) =>
  [...new Set(rounds.flatMap(({ to }) => to))].sort((a, b) => a - b);

test("each round contacts other live peers, about once in each interval", () => {
  const node = start([1, 2, 3, 4, 10], { syncNodes: 2, reachOutShare: 0 });
  node.setSeeds([endpointOf(20)]);
  node.set("k", bytes("v"), 0);
  const rounds = roundsUntil(node, 100_000);
  expect(rounds.every(({ to }) => to.length === 2 && to[0] !== to[1])).toBe(true);
  expect(portsOf(rounds)).toEqual([1, 2, 3, 4]);
  const pauses = rounds.slice(1).map(({ at }, i) => at - rounds[i]!.at);
  expect(rounds[0]!.at).toBeLessThan(1000);
  expect(Math.min(...pauses)).toBeGreaterThanOrEqual(800);
  expect(Math.max(...pauses)).toBeLessThanOrEqual(1200);
  expect(Math.max(...pauses) - Math.min(...pauses)).toBeGreaterThan(300);
});

test("some rounds also contact a dead peer or a seed, and all do while no peer lives", () => {
  const outside = (peers: number[]) => {
    const node = start(peers, { reachOutShare: 0.1 });
    node.setSeeds([endpointOf(20)]);
    node.set("k", bytes("v"), 0);
    const rounds = roundsUntil(node, 1_000_000);
    return [10, 20].map((port) => rounds.filter(({ to }) => to.includes(port)).length / rounds.length);
  };
  for (const share of outside([1, 10])) expect(share).toBeCloseTo(0.1, 1);
  expect(outside([10])).toEqual([1, 1]);
});

test("a new node opens no exchange until it has a key", () => {
  const node = start([1, 2]);
  expect(roundsUntil(node, 600_000)).toEqual([]);
  expect(node.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
  node.setShared("k", bytes("v"), 600_000);
  expect(roundsUntil(node, 610_000).length).toBeGreaterThan(7);
});

test("a round may be late by 0.4 of its interval, which does not delay the next one", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const nextAfter = (lateMs: number) => {
      const node = start([1], {}, seed);
      node.set("k", bytes("v"), 0);
      const dueAt = node.nextDeadline();
      expect(node.latestDeadline(5) - dueAt).toBeCloseTo(400, 6);
      node.handleTimeout(dueAt + lateMs);
      return node.nextDeadline() - dueAt;
    };
    expect(nextAfter(399)).toBe(nextAfter(0));
    expect(nextAfter(401)).toBeCloseTo(401 + nextAfter(0), 6);
  }
});

test("work that a caller waits for may be late only as far as the driver allows", () => {
  const node = start([1], { syncIntervalMs: 100_000, deadListedMs: 1e6 });
  node.setShared("k", bytes("v"), 0, 60);
  expect([node.nextDeadline(), node.latestDeadline(5)]).toEqual([60, 65]);
  const own = start([1], { syncIntervalMs: 100_000, deadListedMs: 1e6 });
  own.set("k", bytes("v"), 0, 60);
  expect([own.nextDeadline(), own.latestDeadline(5)]).toEqual([60, 65]);
  const gossiping = start([1], { syncIntervalMs: 100_000, gossipNodes: 1 });
  gossiping.set("k", bytes("v"), 0);
  // A batch is never deferred.
  expect([gossiping.nextDeadline(), gossiping.latestDeadline(5)]).toEqual([10, 10]);
});

test("a write goes to the neighbours after 10 ms. Silent neighbours get one more batch and two offers, and then nothing", () => {
  const node = start([1, 2, 3, 4], { gossipNodes: 3, syncIntervalMs: 1e9 });
  node.set("k", bytes("v"), 0);
  const rounds = roundsUntil(node, 60_000).map(({ at, to }) => [at, to.length]);
  expect(rounds).toEqual([
    [10, 4],
    [420, 8],
    [830, 4],
  ]);
});

test("without live peers, writes do not wait for gossip", () => {
  const node = start([10], { gossipNodes: 3, syncIntervalMs: 1e9 });
  node.set("k", bytes("v"), 0);
  roundsUntil(node, 1000);
  expect(inspect(node).isPushing).toBe(false);
});
