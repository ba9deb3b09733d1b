/** Keys and counts of members that sign them, in pools of honest members. `tests/security/false-claims.full.test.ts` has a member that lies. */

import type { ExtensionSettings } from "@hearsay/sim/pools/hearsay-machine";
import { expect, it } from "vitest";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";

import { identities } from "../identities.ts";

const text = (value: string) => Uint8Array.from(Buffer.from(value));

function poolOf(count: number, extensions: (name: string) => Partial<ExtensionSettings>) {
  const pool = new ExtendedPool({ seed: 3, size: count, extensions });
  for (let i = 0; i < count; i++) {
    const node = pool.add();
    if (i > 0) pool.join(node, pool.nodes[0]!);
    pool.world.run(100);
  }
  if (pool.world.runUntil(() => pool.agreed(), 20_000, 50) === undefined) throw new Error("never came up");
  return pool;
}

const set = (pool: ExtendedPool, node: ExtendedNode, key: string, value: Uint8Array, ttlMs?: number) =>
  pool.world.act(node, (machine, now) => machine.setState(key, value, now, ttlMs));
const valuesOf = (pool: ExtendedPool, owner: string, key: string) =>
  pool.living().map(({ machine }) => machine.state.getOf(owner, key) && Buffer.from(machine.state.getOf(owner, key)!));
const claimDrops = (pool: ExtendedPool) =>
  pool.living().flatMap(({ machine }) => Object.keys(machine.extensionDrops()).filter((name) => /claims/.test(name)));

it("keys of members that sign them reach all members: large ones, deletions, and those of a member that has failed", () => {
  const pool = poolOf(5, identities());
  const [a, b] = pool.nodes as [ExtendedNode, ExtendedNode];
  const large = new Uint8Array(700).fill(7);
  for (let i = 0; i < 4; i++) set(pool, a, `large-${i}`, large);
  set(pool, b, "short", text("1"), 20_000);
  set(pool, b, "old", text("1"));
  pool.world.run(8000);
  expect(valuesOf(pool, a.machine.name, "large-3")).toEqual(Array(5).fill(Buffer.from(large)));
  expect(valuesOf(pool, b.machine.name, "short")).toEqual(Array(5).fill(Buffer.from("1")));
  pool.world.act(b, (machine, now) => machine.deleteState("old", now));
  set(pool, b, "new", text("2"));
  pool.world.run(3000);
  pool.world.crash(b);
  pool.world.run(12_000);
  expect(valuesOf(pool, b.machine.name, "old")).toEqual(Array(4).fill(undefined));
  expect(valuesOf(pool, b.machine.name, "new")).toEqual(Array(4).fill(Buffer.from("2")));
  expect(valuesOf(pool, b.machine.name, "short")).toEqual(Array(4).fill(undefined));
  expect(claimDrops(pool)).toEqual([]);
});

it("counts of a member that signs them stay its own, also after its leave, and beside members that sign nothing", () => {
  const unsigned = "node-3";
  const signed = identities({ trust: { unsigned: [unsigned] } });
  const pool = poolOf(5, (name) => (name === unsigned ? {} : signed(name)));
  const [a, b] = pool.nodes as [ExtendedNode, ExtendedNode];
  const count = (node: ExtendedNode, amount: number) =>
    pool.world.act(node, (machine, now) => machine.addTo("jobs", amount, now));
  const counts = () =>
    pool.living().map(({ machine }) => {
      const { counterInstances: counters } = machine;
      return [counters.value("jobs"), counters.contribution(a.machine.name, "jobs")];
    });
  count(a, 5);
  count(b, 1);
  pool.world.run(3000);
  pool.join(pool.add(), b);
  pool.world.run(5000);
  expect(counts()).toEqual(Array(6).fill([6n, 5n]));
  // Counts just before a leave are handed over.
  count(a, 2);
  pool.leave(a);
  pool.world.run(10_000);
  pool.world.crash(a);
  pool.world.run(5000);
  expect(counts()).toEqual(Array(5).fill([8n, 7n]));
});
