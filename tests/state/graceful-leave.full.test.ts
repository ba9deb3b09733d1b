/** Graceful leaves in simulated pools: the data of a leaving node is not lost, and the leave is quick. */

import { describe, expect, test } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

const text = (value: string) => Uint8Array.from(value, (letter) => letter.charCodeAt(0));
const keys = 500;

interface Settings {
  readonly seed: number;
  readonly size: number;
  readonly loss?: number;
  readonly mean?: number;
}

function settled({ seed, size, loss = 0, mean = 1 }: Settings): { pool: ExtendedPool; nodes: ExtendedNode[] } {
  const latency = { kind: "uniform", minMs: mean, maxMs: 2 * mean } as const;
  const pool = new ExtendedPool({ seed, size, network: { latency, loss } });
  pool.addConverged(size);
  pool.world.run(3000);
  return { pool, nodes: [...pool.nodes] };
}

/** Makes nodes leave at the same time, and ends each process when it has left. Returns the duration of each leave: ms. */
function leaveAll(
  pool: ExtendedPool,
  leavers: readonly ExtendedNode[],
  onEvent: (node: ExtendedNode, type: string) => void = () => {},
): { ms: number; warned: boolean }[] {
  const began = pool.world.now;
  const warned = new Set<ExtendedNode>();
  const left = new Map<ExtendedNode, number>();
  pool.world.onEvent = (node, event, now) => {
    onEvent(node, event.type);
    if (event.type === "not-handed-off") warned.add(node);
    if (event.type === "left-pool") left.set(node, now - began);
  };
  for (const node of leavers) pool.leave(node);
  for (let i = 0; i < 1500 && leavers.some((node) => node.alive); i++) {
    pool.world.run(10);
    for (const node of leavers) if (left.has(node) && node.alive) pool.world.crash(node);
  }
  return leavers.map((node) => ({ ms: left.get(node)!, warned: warned.has(node) }));
}

function write(pool: ExtendedPool, node: ExtendedNode, name: string, count = keys): void {
  pool.world.act(node, (machine, now) => {
    for (let i = 0; i < count; i++) machine.setShared(`${name}/${i}`, text(String(i)), now);
    for (let i = 0; i < 5; i++) machine.addTo("jobs", 1, now);
  });
}

const countOf = (node: ExtendedNode, prefix: string) =>
  node.machine.state.sharedEntries().filter(({ key }) => key.startsWith(prefix)).length;

describe("a node that writes and leaves at once", () => {
  test.each([
    { seed: 1, size: 2 },
    { seed: 2, size: 5 },
    { seed: 3, size: 5, loss: 0.2 },
    { seed: 6, size: 12, loss: 0.3 },
    { seed: 5, size: 5, mean: 80 },
  ])("loses neither key nor count: %o", (settings) => {
    const { pool, nodes } = settled(settings);
    write(pool, nodes[0]!, "k");
    const [leave] = leaveAll(pool, [nodes[0]!]);
    expect(leave!.warned).toBe(false);
    const hasAll = (node: ExtendedNode) => countOf(node, "k/") === keys && node.machine.counters.value("jobs") === 5n;
    const isEverywhere = () => pool.living().every(hasAll);
    for (let i = 0; i < 60 && !isEverywhere(); i++) pool.world.run(1000);
    for (const node of pool.living()) {
      expect(countOf(node, "k/")).toBe(keys);
      expect(node.machine.counters.value("jobs")).toBe(5n);
    }
  });
});

test("five of eight that write and leave together lose nothing, and are gone within two seconds", () => {
  for (const seed of [1, 2]) {
    const { pool, nodes } = settled({ seed, size: 8 });
    const leavers = nodes.slice(0, 5);
    for (const [i, node] of leavers.entries()) write(pool, node, `k${i}`, 50);
    for (const { ms, warned } of leaveAll(pool, leavers)) {
      expect(warned).toBe(false);
      expect(ms).toBeLessThan(2500);
    }
    pool.world.run(10_000);
    for (const node of pool.living()) {
      expect(countOf(node, "k")).toBe(250);
      expect(node.machine.counters.value("jobs")).toBe(25n);
    }
  }
});

test("if all nodes leave together, no node can take the data: each reports that, and none waits for long", () => {
  const { pool, nodes } = settled({ seed: 1, size: 5 });
  write(pool, nodes[0]!, "k", 5);
  pool.world.run(2000);
  for (const { ms, warned } of leaveAll(pool, nodes)) {
    expect(warned).toBe(true);
    expect(ms).toBeLessThan(2000);
  }
});

test("the last writes of other nodes are handed over, too", () => {
  const { pool, nodes } = settled({ seed: 6, size: 5 });
  const [writer, only] = nodes as [ExtendedNode, ExtendedNode];
  // The writer reaches one node, and its process ends without a leave.
  for (const node of nodes.slice(2)) pool.world.network.cut(writer, node);
  for (const node of nodes.slice(2)) pool.world.network.cut(only, node);
  write(pool, writer, "k", 50);
  for (let i = 0; i < 30 && countOf(only, "k/") < 50; i++) pool.world.run(100);
  pool.world.crash(writer);
  expect(countOf(only, "k/")).toBe(50);
  pool.world.network.heal(pool.world.nodes);
  expect(leaveAll(pool, [only])[0]!.warned).toBe(false);
  pool.world.run(10_000);
  for (const node of pool.living()) expect(countOf(node, "k/")).toBe(50);
});

test("during a partition a node leaves within its time limit, and reports what may be lost", () => {
  const { pool, nodes } = settled({ seed: 7, size: 5 });
  for (const node of nodes.slice(1)) {
    pool.world.network.cut(nodes[0]!, node);
    pool.world.network.cut(node, nodes[0]!);
  }
  write(pool, nodes[0]!, "k", 3);
  const [leave] = leaveAll(pool, [nodes[0]!]);
  expect(leave!.warned).toBe(true);
  expect(leave!.ms).toBeLessThan(12_000);
});

test("a node without data hands nothing over and reports nothing", () => {
  const { pool, nodes } = settled({ seed: 8, size: 5 });
  const [leave] = leaveAll(pool, [nodes[0]!]);
  expect(leave!.warned).toBe(false);
  expect(leave!.ms).toBeLessThan(2500);
});

test("user events sent right before a leave arrive", () => {
  const { pool, nodes } = settled({ seed: 9, size: 5 });
  pool.world.act(nodes[0]!, (machine, now) => {
    for (let i = 0; i < 100; i++) machine.userEvent(`deploy-${i}`, null, false, now);
  });
  const received = new Map<ExtendedNode, number>();
  leaveAll(pool, [nodes[0]!], (node, type) => {
    if (type === "user-event") received.set(node, (received.get(node) ?? 0) + 1);
    expect(type).not.toBe("events-unsent");
  });
  pool.world.run(5000);
  expect(nodes.slice(1).map((node) => received.get(node))).toEqual([100, 100, 100, 100]);
});

test("a leave does not wait for tombstones that other members may have dropped", () => {
  const state = { tombstoneGraceMs: 20_000 };
  const clockErrors = [0, 900, -900, 400, -400];
  const latency = { kind: "uniform", minMs: 1, maxMs: 2 } as const;
  const pool = new ExtendedPool({
    seed: 10,
    size: 5,
    network: { latency },
    extensions: (name) => ({ state, wallOffsetMs: 1_790_000_000_000 + clockErrors[Number(name.slice(-1))]! }),
  });
  pool.addConverged(5);
  const nodes = [...pool.nodes] as ExtendedNode[];
  // Writes a key and deletes another one every second, for longer than tombstones are kept.
  for (let i = 0; i < 40; i++) {
    pool.world.act(nodes[i % 5]!, (machine, now) => {
      machine.setShared(`k/${i}`, text("x"), now);
      if (i > 0) machine.deleteShared(`k/${i - 1}`, now);
    });
    pool.world.run(1000);
  }
  for (const node of nodes.slice(0, 3)) {
    const [leave] = leaveAll(pool, [node]);
    expect(leave!.warned).toBe(false);
    expect(leave!.ms).toBeLessThan(2500);
    pool.world.run(1300);
  }
});
