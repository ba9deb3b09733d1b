/** Shared keys and counters of all zones, with simulated zones and bridges. */

import { Counters } from "@hearsay/features/counters/protocol/extension";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import { dataIn } from "@hearsay/fleet/levels/protocol/testing/scope-calls";
import { expect, test } from "vitest";
import { inspect } from "../../features/src/state/protocol/testing/internals.ts";
import { type LevelsMember, LevelsPool, type LevelsPoolOptions } from "./pools/levels-pool.ts";

class Run {
  readonly pool: LevelsPool;

  constructor(options: Partial<LevelsPoolOptions> = {}) {
    this.pool = new LevelsPool({ seed: 1, zones: 3, members: 6, fidelity: "objects", ...options });
    this.pool.world.run(20_000);
  }

  get members(): LevelsMember[] {
    return [...this.pool.members()].filter(({ node }) => node.alive);
  }

  set({ zone, index }: { readonly zone: number; readonly index: number }, key: string, value: string): void {
    const bytes = new TextEncoder().encode(value);
    this.pool.act(this.pool.zones[zone]![index]!, (levels, now) =>
      dataIn(levels.useScope("all"), now).setShared(key, bytes, now),
    );
  }

  /** The values of a key at all living members, without repetitions. */
  values(key: string): readonly (string | undefined)[] {
    const texts = this.members.map(({ levels }) => {
      const value = levels!.scope("all")?.find(StateExtension)?.replica.getShared(key)?.value;
      return value && new TextDecoder().decode(value);
    });
    return [...new Set(texts)];
  }

  /** Ms until all members have this value. */
  timeUntil(key: string, value: string | undefined, limitMs = 60_000): number | undefined {
    return this.pool.world.runUntil(() => this.values(key).join() === [value].join(), limitMs, 50);
  }
}

test("a shared key and a counter reach the members of all zones", () => {
  const run = new Run();
  expect(run.members.every(({ levels }) => levels!.scope("all") === undefined)).toBe(true);
  run.set({ zone: 0, index: 5 }, "version", "2");
  expect(run.timeUntil("version", "2")).toBeLessThan(5000);
  run.pool.act(run.pool.zones[1]![5]!, (levels, now) => dataIn(levels.useScope("all"), now).addTo("jobs", 3, now));
  run.pool.act(run.pool.zones[2]![5]!, (levels, now) => dataIn(levels.useScope("all"), now).addTo("jobs", 4, now));
  const sums = () =>
    run.members.map(({ levels }) => Number(levels!.scope("all")!.find(Counters)!.instances.value("jobs")));
  expect(run.pool.world.runUntil(() => sums().every((sum) => sum === 7), 60_000, 50)).toBeDefined();
  for (const { levels } of run.members)
    expect(levels!.drops).toEqual({
      "queue-full": 0,
      "query-unconfirmed": 0,
      "too-long": 0,
      malformed: 0,
      "no-bridge": 0,
      "aggregates-full": 0,
    });
});

test("a value that fits no packet crosses zones on streams", () => {
  const run = new Run({ zones: 2 });
  const value = "x".repeat(20_000);
  run.set({ zone: 1, index: 5 }, "large", value);
  expect(run.timeUntil("large", value)).toBeDefined();
});

test("a zone that was cut off for longer than deletions are remembered does not bring deleted keys back", () => {
  const run = new Run({ zones: 2, members: 4, state: { tombstoneGraceMs: 20_000 } });
  const { world } = run.pool;
  const [here, there] = [
    { zone: 0, index: 2 },
    { zone: 1, index: 2 },
  ];
  for (const key of ["deleted", "kept"]) run.set(here, key, "1");
  for (const key of ["deleted", "kept"]) expect(run.timeUntil(key, "1")).toBeDefined();
  world.partition(run.pool.zones[1]!.flatMap(({ node, upper }) => (upper ? [node, upper] : [node])));
  run.pool.act(run.pool.zones[0]![2]!, (levels, now) =>
    dataIn(levels.useScope("all"), now).deleteShared("deleted", now),
  );
  world.run(5000);
  run.set(there, "new", "2");
  world.run(60_000);
  expect(run.values("deleted")).toEqual([undefined, "1"]);
  const { sharedTombstones } = inspect(run.pool.zones[0]![2]!.levels!.scope("all")!.find(StateExtension)!.replica);
  expect(sharedTombstones).toBe(0);

  world.partition();
  expect(run.timeUntil("new", "2", 300_000)).toBeDefined();
  expect(run.timeUntil("deleted", undefined, 20_000)).toBeDefined();
  world.run(30_000);
  expect([run.values("deleted"), run.values("kept")]).toEqual([[undefined], ["1"]]);
});

test("a write reaches the other zone although all bridges fail at the same moment", () => {
  const run = new Run({ zones: 2, members: 8 });
  const bridges = run.pool.bridges(0);
  const index = run.pool.zones[0]!.findIndex((member) => !bridges.includes(member));
  run.set({ zone: 0, index }, "late", "1");
  run.pool.crash(bridges);
  expect(run.timeUntil("late", "1", 120_000)).toBeDefined();
});

test("the keys of a region stay in its zones", () => {
  const run = new Run({ members: 4, regionOf: (zone) => (zone < 2 ? "eu" : "us") });
  const writer = run.pool.zones[0]![2]!;
  run.pool.act(writer, (levels, now) => dataIn(levels.useScope("region"), now).setShared("k", Uint8Array.of(1), now));
  const holders = () =>
    run.members
      .filter(({ levels }) => levels!.scope("region")?.find(StateExtension)?.replica.getShared("k"))
      .map(({ zone }) => zone);
  expect(run.pool.world.runUntil(() => holders().length === 8, 60_000, 50)).toBeDefined();
  run.pool.world.run(10_000);
  expect(holders()).toEqual([0, 0, 0, 0, 1, 1, 1, 1]);
  expect(run.members.some(({ levels }) => levels!.scope("all"))).toBe(false);
});
