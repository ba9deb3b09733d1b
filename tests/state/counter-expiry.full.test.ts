/** Counters that are deleted or expire, in simulated pools of complete nodes. */

import { expect, test } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const minute = 60_000;

function pooled(size: number, seed: number, loss = 0): { pool: ExtendedPool; nodes: ExtendedNode[] } {
  const pool = new ExtendedPool({ seed, size, network: { latency: { kind: "uniform", minMs: 1, maxMs: 3 }, loss } });
  pool.addConverged(size);
  pool.world.run(2000);
  return { pool, nodes: [...pool.nodes] };
}

const add = (pool: ExtendedPool, node: ExtendedNode, name: string, amount: number, ttlMs?: number) =>
  pool.world.act(node, (machine, now) => machine.addTo(name, amount, now, ttlMs));
const remove = (pool: ExtendedPool, node: ExtendedNode, name: string) =>
  pool.world.act(node, (machine, now) => machine.deleteCounter(name, now));
const values = (pool: ExtendedPool, name: string) =>
  pool.living().map(({ machine }) => Number(machine.counterInstances.value(name)));
const tableSizes = (pool: ExtendedPool) => pool.living().map(({ machine }) => machine.counters.size);

test("a deleted counter disappears on all nodes, and starts again at 0", () => {
  const { pool, nodes } = pooled(4, 1, 0.1);
  for (const node of nodes) add(pool, node, "jobs", 10);
  add(pool, nodes[0]!, "other", 1);
  pool.world.run(8000);
  expect(values(pool, "jobs")).toEqual([40, 40, 40, 40]);
  expect(remove(pool, nodes[2]!, "jobs")).toBe(true);
  expect(remove(pool, nodes[2]!, "jobs")).toBe(false);
  pool.world.run(5000);
  expect(values(pool, "jobs")).toEqual([0, 0, 0, 0]);
  expect(nodes[3]!.machine.counterInstances.names()).toEqual(["other"]);
  for (const node of nodes) add(pool, node, "jobs", 1);
  pool.world.run(2 * minute);
  expect(values(pool, "jobs")).toEqual([4, 4, 4, 4]);
  expect(values(pool, "other")).toEqual([1, 1, 1, 1]);
  const checksums = new Set(pool.living().map(({ machine }) => machine.counters.checksums().join()));
  expect(checksums.size).toBe(1);
});

test("after a partition, a deleted counter has only the additions that the deletion has not seen", () => {
  const { pool, nodes } = pooled(4, 2);
  for (const node of nodes) add(pool, node, "jobs", 10);
  pool.world.run(8000);
  for (const a of nodes.slice(0, 2)) {
    for (const b of nodes.slice(2)) {
      pool.world.network.cut(a, b);
      pool.world.network.cut(b, a);
    }
  }
  remove(pool, nodes[0]!, "jobs");
  // Added on the other side before the deletion is known there.
  add(pool, nodes[3]!, "jobs", 7);
  pool.world.run(2 * minute);
  expect(values(pool, "jobs")).toEqual([0, 0, 47, 47]);
  add(pool, nodes[1]!, "jobs", 3);
  pool.world.network.heal(nodes);
  pool.world.run(2 * minute);
  expect(values(pool, "jobs")).toEqual([10, 10, 10, 10]);
  const checksums = new Set(pool.living().map(({ machine }) => machine.counters.checksums().join()));
  expect(checksums.size).toBe(1);
});

test("a new counter each minute: each expires in time, and the table does not grow", () => {
  const { pool, nodes } = pooled(3, 3);
  for (let i = 0; i < 20; i++) {
    for (const node of nodes) add(pool, node, `requests/${i}`, 1, 2 * minute);
    pool.world.run(minute / 2);
    expect(values(pool, `requests/${i}`)).toEqual([3, 3, 3]);
    pool.world.run(minute / 2);
  }
  expect(nodes[0]!.machine.counterInstances.names().length).toBeLessThanOrEqual(2);
  for (const size of tableSizes(pool)) expect(size).toBeLessThan(3 * 11);
  pool.world.run(10 * minute);
  expect(tableSizes(pool)).toEqual([0, 0, 0]);
});

test("expired counters free their places at once, and the members keep equal tables", () => {
  const pool = new ExtendedPool({ seed: 1, size: 3, extensions: () => ({ counters: { maxCounters: 50 } }) });
  pool.addConverged(3);
  add(pool, pool.nodes[0]!, "lasting", 1);
  for (const [round, node] of pool.nodes.entries()) {
    for (let i = 0; i < 49; i++) add(pool, node, `${round}/${i}`, 1, 10_000);
    expect(() => add(pool, node, "one more", 1)).toThrow("cannot create counter");
    pool.world.run(8000);
    expect([values(pool, `${round}/48`), values(pool, "lasting")]).toEqual(Array(2).fill([1, 1, 1]));
    expect(new Set(pool.living().map(({ machine }) => machine.counters.checksums().join())).size).toBe(1);
    pool.world.run(4000);
  }
});
