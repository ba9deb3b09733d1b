/**
 * Simulated pools: replicated state and heartbeats that no member uses cause no traffic, and their first use reaches every
 * member, also under faults.
 */

import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, it, test } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const value = Uint8Array.of(1, 2, 3);
const run = (pool: ExtendedPool, ms: number) => pool.world.run(ms);

/** A pool that has run for a minute. */
function resting(size: number, options: Partial<ExtendedPoolOptions> = {}) {
  const pool = new ExtendedPool({ seed: 3, size: size + 2, ...options });
  pool.addConverged(size);
  run(pool, 60_000);
  return { pool, nodes: [...pool.nodes] };
}

/** Number of extension packets that all nodes have sent. */
const sent = (pool: ExtendedPool) =>
  pool.nodes.reduce((sum, { machine }) => sum + (machine.traffic?.packetsSent ?? 0), 0);

function sentWithin(pool: ExtendedPool, ms: number): number {
  const before = sent(pool);
  run(pool, ms);
  return sent(pool) - before;
}

const write = (pool: ExtendedPool, node: ExtendedNode) =>
  pool.world.act(node, (machine, now) => machine.setShared("k", value, now));
const usePhi = (pool: ExtendedPool, node: ExtendedNode) => pool.world.act(node, (machine, now) => machine.usePhi(now));

/** Number of other members whose heartbeats a node has received. */
const heardBy = (pool: ExtendedPool, { machine }: ExtendedNode) =>
  machine.serf.members().filter(({ name }) => machine.phi(name, pool.world.now) !== undefined).length;

function cutOff(pool: ExtendedPool, some: readonly ExtendedNode[], others: readonly ExtendedNode[]): void {
  for (const a of some) {
    for (const b of others) {
      pool.world.network.cut(a, b);
      pool.world.network.cut(b, a);
    }
  }
}

/** Names of the plain Serf nodes; the others have the extensions. */
const plain = (names: readonly string[]) => (name: string) => (names.includes(name) ? undefined : {});

test("a pool without state or heartbeats sends none, and a leave hands nothing over", () => {
  const { pool, nodes } = resting(6);
  expect(sentWithin(pool, 60_000)).toBe(0);
  let left = 0;
  pool.world.onEvent = (_node, event, now) => {
    if (event.type === "left-pool") left = now;
  };
  const began = pool.world.now;
  pool.leave(nodes[0]!);
  expect(sentWithin(pool, 10_000)).toBe(0);
  expect(left - began).toBeLessThan(2500);
});

test("a counter alone, and an aggregate alone, start no exchanges of keys", () => {
  const { pool, nodes } = resting(6);
  const { packetsSent } = nodes[1]!.machine.state.counters;
  pool.world.act(nodes[0]!, (machine, now) => machine.addTo("jobs", 5, now));
  run(pool, 10_000);
  for (const { machine } of nodes) expect(machine.counters.value("jobs")).toBe(5n);
  for (const [i, node] of nodes.entries())
    pool.world.act(node, (machine, now) => machine.openAggregate("load", () => i, now, { roundMs: 100 }));
  run(pool, 20_000);
  for (const { machine } of nodes) expect(machine.estimate("load", pool.world.now)!.mean).toBeCloseTo(2.5, 2);
  expect(nodes[1]!.machine.state.counters.packetsSent).toBe(packetsSent);
});

describe("the first key", () => {
  const have = (nodes: readonly ExtendedNode[]) => nodes.map(({ machine }) => machine.state.getShared("k")?.writer);

  it("that one side of a partition wrote reaches all members afterwards", () => {
    const { pool, nodes } = resting(6);
    cutOff(pool, nodes.slice(0, 3), nodes.slice(3));
    run(pool, 60_000);
    write(pool, nodes[0]!);
    run(pool, 60_000);
    expect(have(nodes.slice(3))).toEqual(new Array(3).fill(undefined));
    pool.world.network.heal(nodes);
    run(pool, 60_000);
    expect(have(nodes)).toEqual(new Array(6).fill("node-0"));
  });

  it("reaches a node that joins through a plain Serf member, soon after its join", () => {
    const { pool, nodes } = resting(5, { extensions: plain(["node-4"]) });
    write(pool, nodes[0]!);
    run(pool, 60_000);
    const newcomer = pool.add();
    pool.join(newcomer, nodes[4]!);
    run(pool, 3000);
    expect(have([newcomer])).toEqual(["node-0"]);
  });

  it("reaches a node that joins while the key is written", () => {
    const { pool, nodes } = resting(5);
    const newcomer = pool.add();
    pool.join(newcomer, nodes[4]!);
    write(pool, nodes[0]!);
    run(pool, 5000);
    expect(have([newcomer])).toEqual(["node-0"]);
  });
});

describe("heartbeats", () => {
  it.each([0, 0.4])("start on all members when one uses phi accrual, also with packet loss %d", (loss) => {
    const { pool, nodes } = resting(8, { network: { loss } });
    expect(heardBy(pool, nodes[2]!)).toBe(0);
    usePhi(pool, nodes[2]!);
    // With heavy loss, a member can lose its phi again for some seconds.
    if (loss > 0) pool.world.runUntil(() => heardBy(pool, nodes[2]!) === 7, 30_000, 100);
    else run(pool, 30_000);
    expect(heardBy(pool, nodes[2]!)).toBe(7);
  });

  it("continue while one member that uses phi accrual is alive, and stop with the last without suspicions", () => {
    const { pool, nodes } = resting(8);
    const suspects: string[] = [];
    pool.world.onEvent = (_node, event) => {
      if (event.type === "phi-suspect") suspects.push(event.name);
    };
    usePhi(pool, nodes[0]!);
    usePhi(pool, nodes[1]!);
    run(pool, 60_000);
    pool.leave(nodes[0]!);
    run(pool, 5000);
    pool.world.crash(nodes[0]!);
    expect(sentWithin(pool, 60_000)).toBeGreaterThan(300);
    pool.world.crash(nodes[1]!);
    run(pool, 60_000);
    expect(sentWithin(pool, 60_000)).toBe(0);
    expect(nodes.slice(2).map((node) => heardBy(pool, node))).toEqual(new Array(6).fill(0));
    expect(suspects.filter((name) => name !== "node-1")).toEqual([]);
  });

  it("start on both sides after a partition in which one side began to use phi accrual", () => {
    const { pool, nodes } = resting(6);
    cutOff(pool, nodes.slice(0, 3), nodes.slice(3));
    run(pool, 60_000);
    usePhi(pool, nodes[0]!);
    run(pool, 60_000);
    pool.world.network.heal(nodes);
    run(pool, 60_000);
    expect(heardBy(pool, nodes[0]!)).toBe(5);
  });

  it("are sent by a node that joins through a plain Serf member", () => {
    const { pool, nodes } = resting(5, { extensions: plain(["node-4"]) });
    usePhi(pool, nodes[0]!);
    run(pool, 30_000);
    const newcomer = pool.add();
    pool.join(newcomer, nodes[4]!);
    run(pool, 20_000);
    expect(nodes[0]!.machine.phi(newcomer.machine.name, pool.world.now)).toBeDefined();
  });

  it("are sent while a member that has started with phi accrual is alive", () => {
    const { pool, nodes } = resting(5, { extensions: (name) => ({ usesPhi: name === "node-4" }) });
    expect(heardBy(pool, nodes[4]!)).toBe(4);
    expect(heardBy(pool, nodes[0]!)).toBe(4);
    pool.leave(nodes[4]!);
    run(pool, 30_000);
    expect(sentWithin(pool, 60_000)).toBe(0);
  });

  it("continue when the member that needs them changes its tags", () => {
    const { pool, nodes } = resting(4);
    usePhi(pool, nodes[0]!);
    run(pool, 10_000);
    pool.setTags(nodes[0]!, { role: "web" });
    run(pool, 30_000);
    expect(nodes[1]!.machine.serf.member("node-0")?.tags).toEqual({ role: "web", hs: "11scakhtm" });
    expect(sentWithin(pool, 60_000)).toBeGreaterThan(150);
  });
});
