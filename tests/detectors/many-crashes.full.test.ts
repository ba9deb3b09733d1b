/** Crashes in any pattern are known within 1.5 s, and the search for them fails no living member. */
import { angleOf } from "@hearsay/mesh/peers/ring";
import { createTestPool, type TestPool } from "hearsay/testing";
import { describe, expect, it } from "vitest";
import { ExtendedPool } from "../facade.ts";
import { isFullTier } from "../tiers.ts";

const seeds = (short: number) => Array.from({ length: isFullTier ? 50 : short }, (_, i) => i + 1);
const range = (count: number) => Array.from({ length: count }, (_, i) => i);
const inRingOrder = (names: readonly string[]) => [...names].sort((a, b) => angleOf(a) - angleOf(b));

/** Kills these members. Returns the time until all others list them as failed: ms. */
async function untilKnown(pool: TestPool, victims: readonly string[]): Promise<number> {
  const survivors = pool.nodes.filter(({ name }) => !victims.includes(name));
  const start = pool.now();
  for (const [i, { name }] of pool.nodes.entries()) if (victims.includes(name)) pool.crash(i);
  const isKnown = () => survivors.every((node) => victims.every((name) => node.member(name)?.status === "failed"));
  while (!isKnown() && pool.now() - start < 10_000) await pool.advance(100);
  for (const node of survivors) expect(node.alive()).toHaveLength(survivors.length - 1);
  return pool.now() - start;
}

describe("all survivors know within 1.5 s of", () => {
  it.each([
    { count: 2, size: 3, where: "anywhere", short: 2 },
    { count: 4, size: 8, where: "anywhere", short: 2 },
    { count: 7, size: 8, where: "anywhere", short: 2 },
    { count: 20, size: 40, where: "anywhere", short: 1 },
    // With seed 11, the first copies of one report all miss one survivor.
    { count: 6, size: 12, where: "in a row", short: 11 },
  ])("$count crashes among $size members, $where on the ring", async ({ count, size, where, short }) => {
    for (const seed of seeds(short)) {
      // The names determine the ring.
      const names = range(size).map((i) => `n${seed}-${i}`);
      await using pool = await createTestPool({ seed, nodes: names.map((name) => ({ name })) });
      await pool.advance(1000 + 37 * seed);
      const victims = (where === "in a row" ? inRingOrder(names) : names).slice(0, count);
      expect(await untilKnown(pool, victims), `seed ${seed}`).toBeLessThanOrEqual(1500);
    }
  });

  it("a crash half a second after the join", async () => {
    for (const seed of seeds(2)) {
      await using pool = await createTestPool({ seed, nodes: 8 });
      await pool.advance(1000 + 37 * seed);
      const { name } = await pool.add({ name: `late-${seed}` });
      await pool.advance(500);
      expect(await untilKnown(pool, [name]), `seed ${seed}`).toBeLessThanOrEqual(1500);
    }
  });
});

it("two survivors of ten know of all crashes although their first reports are lost", () => {
  for (const seed of seeds(3)) {
    for (const isOneWay of [true, false]) {
      const pool = new ExtendedPool({ seed, nameOf: (i) => `n${seed}-${i}` });
      const { world } = pool;
      pool.addConverged(10);
      world.run(3000);
      const lossEnds = world.now + 1500;
      world.network.filter = (from) => world.now > lossEnds || (isOneWay && from.index === 0);
      for (const node of pool.nodes.slice(2)) world.crash(node);
      world.run(2500);
      const counts = pool.nodes.slice(0, 2).map(({ machine }) => machine.swim.aliveCount);
      expect(counts, `seed ${seed}, one way: ${isOneWay}`).toEqual([2, 2]);
    }
  }
});

/** Eight members in the order of the ring, and the failures that they report, by places on the ring. */
function eight(seed: number, prepare?: (ring: ExtendedPool["nodes"], pool: ExtendedPool) => void) {
  const pool = new ExtendedPool({ seed, nameOf: (i) => `n${seed}-${i}` });
  pool.addConverged(8);
  const ring = [...pool.nodes].sort((a, b) => angleOf(a.machine.name) - angleOf(b.machine.name));
  prepare?.(ring, pool);
  pool.world.run(3000 + 37 * seed);
  const failures: { readonly by: number; readonly of: number }[] = [];
  pool.world.onEvent = (node, event) => {
    if (event.type !== "member-failed") return;
    failures.push({ by: ring.indexOf(node), of: ring.findIndex(({ machine }) => machine.name === event.member.name) });
  };
  return { pool, world: pool.world, ring, failures };
}

it.each([
  { count: 1, ms: 2000 },
  { count: 1, ms: 400 },
  { count: 2, ms: 500 },
])("if $count of eight members reject all traffic for $ms ms, no other member fails a third", ({ count, ms }) => {
  for (const seed of seeds(3)) {
    const { pool, world, ring, failures } = eight(seed);
    const inside = ring.slice(0, count);
    for (const node of inside) for (const way of ["into", "from"] as const) world.resetStreams(node, way);
    // A partition would swallow the resets of the open connections.
    world.run(5);
    world.partition(inside);
    world.run(ms);
    const hasJudged = failures.some(({ by }) => by < count);
    world.heal();
    world.run(8000);
    const wrong = failures.filter(({ by, of }) => by >= count && of >= count);
    expect([hasJudged, wrong, pool.agreed()], `seed ${seed}`).toEqual([true, [], true]);
  }
});

describe("the crash of a member's watchers does not fail the member sooner than a suspicion if it", () => {
  it.each(["from its start", "for some seconds"])("is paused, and has had its connections refused %s", (since) => {
    for (const seed of seeds(2)) {
      const { world, ring, failures } = eight(seed, (nodes, pool) => {
        if (since !== "from its start") pool.world.run(1000);
        pool.world.resetStreams(nodes[3]!, "into");
      });
      world.stall(ring[3]!, 2000);
      for (const node of ring.slice(0, 3)) world.crash(node);
      // The shortest suspicion timeout. Later, a member that gossip has left without the refutation fails the suspect, as in SWIM.
      world.run(4000);
      expect(new Set(failures.map(({ of }) => of)), `seed ${seed}`).toEqual(new Set([0, 1, 2]));
    }
  });

  it("is paused, and had its connections refused before the searching members restarted", async () => {
    const names = inRingOrder(range(10).map((i) => `n${i}`));
    await using pool = await createTestPool({ seed: 1, nodes: names.map((name) => ({ name })) });
    const { world } = pool as unknown as ExtendedPool;
    world.resetStreams(world.nodes[6]!, "into");
    await pool.advance("30s");
    for (const i of [1, 2]) await pool.restart(i);
    await pool.advance("10s");
    const failed: string[] = [];
    pool.nodes[8]!.on("member-failed", ({ name }) => failed.push(name));
    pool.pause(6, "1s");
    for (const i of [4, 5]) pool.crash(i);
    await pool.advance("3s");
    expect(new Set(failed)).toEqual(new Set([names[4], names[5]]));
  });

  it("has announced its stop", () => {
    for (const seed of seeds(2)) {
      const { world, ring, failures } = eight(seed);
      world.stop(ring[3]!);
      for (const node of ring.slice(0, 2)) world.crash(node);
      world.run(3500);
      expect(new Set(failures.map(({ of }) => of)), `seed ${seed}`).toEqual(new Set([0, 1]));
    }
  });
});
