/** Many nodes join through one seed at once: all see all within ten seconds, and no update is lost. */
import { SwimPool } from "@hearsay/sim/pools/swim-pool";
import { expect, it } from "vitest";
import { Swarm } from "../swarm.ts";

for (const [n, seeds] of [
  [50, 5],
  [100, 3],
  [300, 1],
] as const) {
  it(`${n} joiners, seeds 1 to ${seeds}`, () => {
    for (let seed = 1; seed <= seeds; seed++) {
      const swarm = new Swarm(seed);
      for (let i = 0; i < n; i++) swarm.add();
      for (const node of swarm.nodes.slice(1)) swarm.join(node, swarm.nodes[0]!);
      const took = swarm.world.runUntil(() => swarm.agreed(), 120_000, 50);
      expect(took, `seed ${seed}`).toBeLessThan(10_000);
      const suspected = swarm.nodes.some(({ events }) => events.some(({ event }) => event.type === "member-suspect"));
      expect(suspected, `seed ${seed}: nobody was suspected`).toBe(false);
    }
  });
}

it.each(["at once", "in turn"])("a node that joins two pools %s merges them by gossip alone", (how) => {
  const pool = new SwimPool({ seed: 1, size: 41, config: { settleIntervalMs: 0, pushPullIntervalMs: 0 } });
  const { world } = pool;
  const seeds = [pool.add(), pool.add()];
  for (let i = 0; i < 38; i++) {
    pool.join(pool.add(), seeds[i % 2]!);
    world.run(500);
  }
  world.run(5000);
  const bridge = pool.add();
  for (const seed of seeds) {
    pool.join(bridge, seed);
    if (how === "in turn") world.run(100);
  }
  world.run(3000);
  // Gossip may miss a few members, which no push/pull repairs here.
  expect(pool.nodes.reduce((sum, { machine }) => sum + machine.aliveCount, 0)).toBeGreaterThan(0.95 * 41 ** 2);
});
