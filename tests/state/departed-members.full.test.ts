/** Departed members cause no daily work, and their keys give way to those of live members. */
import { NameTable } from "@hearsay/core";
import { OwnerMap } from "@hearsay/features/state/protocol/maps/owner-map";
import { createTestPool, type TestPool } from "hearsay/testing";
import { expect, onTestFinished, test, vi } from "vitest";
import { replicaOf } from "./replica.ts";

async function visit(pool: TestPool, value = "") {
  const visitor = await pool.add();
  await visitor.state.set("k", value);
  await pool.until(visitor.leave());
  await pool.advance("1s");
  return visitor.name;
}

test("the work for a visit does not grow with the number of earlier visitors", async () => {
  await using pool = await createTestPool({ nodes: [{ state: { deadListedMs: 5000 } }] });
  const node = pool.nodes[0]!;
  node.ring({}).on("change", () => node.alive());
  onTestFinished(() => void vi.restoreAllMocks());
  const workAfter = async (visitors: number) => {
    for (let i = 0; i < visitors; i++) await visit(pool);
    await pool.advance("2m");
    // Code that lists, copies or encodes a member reads its name.
    const spies = [vi.spyOn(NameTable.prototype, "nameOf"), vi.spyOn(OwnerMap.prototype, "collect")];
    for (let i = 0; i < 10; i++) await visit(pool);
    const calls = spies.map(({ mock }) => mock.calls.length);
    vi.restoreAllMocks();
    return calls;
  };
  const early = await workAfter(86);
  const late = await workAfter(200);
  for (const [i, calls] of late.entries()) expect(calls).toBeLessThan(1.3 * early[i]!);
  expect(node.state.members()).toEqual([]);
  // The replica still has the map of each visitor, and its own.
  expect([...replicaOf(node).owners()]).toHaveLength(307);
}, 120_000);

test("a member that has missed more leaves than one state exchange lists learns of all", async () => {
  await using pool = await createTestPool(2);
  const names: string[] = [];
  for (let i = 0; i < 80; i++) {
    names.push((await pool.add()).name);
    pool.crash(2 + i);
    await pool.advance("2s");
  }
  await pool.advance("2m");
  pool.partition([0], [1]);
  await pool.advance("1m");
  await pool.until(Promise.all(names.map((name) => pool.nodes[0]!.forceLeave(name))));
  const failed = () => names.filter((name) => pool.nodes[1]!.member(name)?.status === "failed");
  expect(failed()).toHaveLength(80);
  pool.heal();
  await pool.advance("10m");
  expect(failed()).toEqual([]);
}, 120_000);

test("at the memory limit, the keys of the earliest departed members give way", async () => {
  await using pool = await createTestPool({ nodes: [{ state: { maxOwnersBytes: 3500 } }, {}] });
  const [node, other] = [pool.nodes[0]!, pool.nodes[1]!];
  const value = "x".repeat(1000);
  const names = [await visit(pool, value), await visit(pool, value), await visit(pool, value)];
  const replica = replicaOf(node);
  const kept = () => names.filter((name) => replica.find(name));
  expect(kept()).toEqual(names);
  for (const key of ["a", "b"]) await other.state.set(key, value);
  await pool.advance("20s");
  expect([node.state.of(other.name).count(), kept()]).toEqual([2, names.slice(2)]);
});
