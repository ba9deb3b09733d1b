/** Counts, lists and scans use an index of the keys. They agree with `get`, which does not use it, and they walk no map. */
import { Rng } from "@hearsay/core";
import { OwnerMap } from "@hearsay/features/state/protocol/maps/owner-map";
import { SharedMap } from "@hearsay/features/state/protocol/maps/shared-map";
import type { HearsayNode, MemberState } from "hearsay";
import { createTestPool } from "hearsay/testing";
import { expect, test, vi } from "vitest";
import { fullOnly } from "../tiers.ts";

const KEYS = Array.from({ length: 200 }, (_, i) => `${["\0", "a", "ab", "b/"][i % 4]}${i}`).sort();

const shown = (entries: Iterable<{ key: string; value: unknown }>) =>
  Array.from(entries, ({ key, value }) => `${key}=${value}`);

function modelOf(map: MemberState, prefix = "", after = ""): string[] {
  const keys = KEYS.filter((key) => key.startsWith(prefix) && key > after);
  return shown(keys.map((key) => ({ key, value: map.get(key) })).filter(({ value }) => value !== undefined));
}

test.each([1, ...fullOnly(2, 3, 4, 5, 6, 7, 8)])(
  "reads equal a plain model through writes, expiry, deletions, departures and restarts (seed %d)",
  async (seed) => {
    const rng = new Rng(seed);
    const pick = <T>(items: readonly T[]) => items[rng.below(items.length)]!;
    // With few tombstones, a member that has missed deletions replaces its whole copy.
    await using pool = await createTestPool({ nodes: Array(3).fill({ state: { tombstoneGraceMs: 20_000 } }) });
    const reader = pool.nodes[0]!;
    const names = pool.nodes.map(({ name }) => name);
    const maps = [reader.shared, ...names.map((name) => reader.state.of(name))];
    const differences: unknown[] = [];
    const check = (map: MemberState) => {
      const [prefix, after] = [pick(KEYS).slice(0, rng.below(3)), pick(KEYS)];
      const reads = [map.count(), shown(map.entries(prefix)), shown(map.scan(prefix, after))];
      const model = [modelOf(map).length, modelOf(map, prefix), modelOf(map, prefix, after)];
      if (JSON.stringify(reads) !== JSON.stringify(model)) differences.push({ reads, model });
    };
    // A listener runs while further changes of the same message wait.
    reader.on("shared-change", () => rng.below(20) === 0 && check(reader.shared));
    reader.on("state-change", ({ member }) => rng.below(20) === 0 && check(reader.state.of(member)));

    let value = 0;
    const write = async (node: HearsayNode) => {
      const map = pick([node.state, node.shared]);
      const start = rng.below(KEYS.length);
      const kind = pick(["set", "set", "ttl", "delete"]);
      for (const key of KEYS.slice(start, start + rng.below(80))) {
        if (kind === "delete") await map.delete(key);
        else await map.set(key, value++, kind === "ttl" ? { ttl: 1 + rng.below(20_000) } : {});
      }
    };
    const steps = async (writers: readonly number[], longestMs: number) => {
      for (let step = 0; step < 10; step++) {
        const scanned = pick(maps);
        const [expected, scan] = [modelOf(scanned), scanned.scan()];
        const first = scan.next();
        await write(pool.nodes[pick(writers)]!);
        // Hidden records share the map.
        await reader.counter(`c${step}`).add();
        await reader.counter(`c${step}`).delete();
        await pool.advance(1 + rng.below(longestMs));
        expect(shown(first.done ? [] : [first.value, ...scan])).toEqual(expected);
        maps.forEach(check);
        expect(reader.state.members()).toEqual(names.filter((name) => modelOf(reader.state.of(name)).length > 0));
        expect(differences).toEqual([]);
      }
    };

    await steps([0, 1, 2], 500);
    pool.partition([0, 1], [2]);
    await steps([0, 2, 2], 12_000);
    pool.heal();
    await steps([0, 1, 2], 4000);
    pool.crash(2);
    await pool.restart(2);
    await steps([1, 2], 500);
    await pool.until(pool.nodes[1]!.leave());
    await steps([0, 2], 4000);
    expect(value).toBeGreaterThan(500);
  },
);

test("after the first read, alternating writes and small reads walk no map", async () => {
  await using pool = await createTestPool(1);
  const { state, shared } = pool.nodes[0]!;
  const reads = () => [state, shared].map((map) => [map.count(), map.entries("b").length, map.scan().next().value.key]);
  await Promise.all([state.set("a", 1), shared.set("a", 1)]);
  reads();
  using ownWalks = vi.spyOn(OwnerMap.prototype, "readable");
  using sharedWalks = vi.spyOn(SharedMap.prototype, "entries");
  for (let count = 1; count <= 3; count++) {
    await Promise.all([state.set(`b${count}`, 1), shared.set(`b${count}`, 1)]);
    expect([reads(), state.members().length]).toEqual([Array(2).fill([count + 1, count, "a"]), 1]);
  }
  expect([ownWalks.mock.calls, sharedWalks.mock.calls]).toEqual([[], []]);
});
