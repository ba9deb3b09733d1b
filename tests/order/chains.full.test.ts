/** A message never overtakes its sender's writes, and a reaction wins: random chains, with unequal clocks and through deploys. */
import type { HearsayNode } from "hearsay";
import { createTestPool, type TestNodeOptions } from "hearsay/testing";
import { expect, test } from "vitest";
import { Dice } from "../node-swarm/dice.ts";
import { seedShift } from "../seeds.ts";
import { fullOnly } from "../tiers.ts";
import { Chains } from "./chains.ts";

const setups = {
  plain: { size: 5, options: {} },
  "with state files": { size: 4, options: { stateFile: "/data/state" } },
  signed: { size: 4, options: { signedClaims: "enforce", identityFile: "/data/identity.json" } },
  "with forwarded messages": { size: 20, options: {} },
} satisfies Record<string, { size: number; options: TestNodeOptions }>;

const names = Object.keys(setups) as (keyof typeof setups)[];
const rows = [1, ...fullOnly(2, 3, 4, 5, 6, 7, 8)].flatMap((seed) => names.map((name) => ({ name, seed })));

test.each(rows)("chains keep their order: $name, seed $seed", async ({ name, seed }) => {
  const { size, options } = setups[name];
  const dice = new Dice(seed + 100 * seedShift);
  await using pool = await createTestPool({ seed, disk: "memory", nodes: Array.from({ length: size }, () => options) });
  const serving = new Set<HearsayNode>();
  const setBackAt = new Map<HearsayNode, number>();
  const violations: string[] = [];
  const chains = new Chains({
    dice,
    now: () => pool.now(),
    nodes: () => [...serving],
    // Own keys disappear with their process. A member that leaves gets a channel's last messages in packets.
    wereConnected: (sender, receiver, _, way) => serving.has(sender) && (way !== "channel" || serving.has(receiver)),
    isBehindPredecessor: (sender, at) => at < (setBackAt.get(sender) ?? Number.NEGATIVE_INFINITY) + 2000,
    report: (kind, text) => violations.push(`${kind}: ${text}`),
  });
  /** By machine: the offset of its clock, and the highest offset at the start of a process. */
  const clocks = Array.from({ length: size + 2 }, () => ({ offset: 0, highest: 0 }));
  const serve = (node: HearsayNode) => {
    const place = pool.nodes.indexOf(node);
    const clock = clocks[place]!;
    if (clock.offset < clock.highest && !("stateFile" in options)) setBackAt.set(node, pool.now());
    clock.highest = Math.max(clock.highest, clock.offset);
    clock.offset = dice.pick([0, 3, -40, 300, -2000, 140_000, -140_000]);
    pool.setClock(place, clock.offset);
    chains.serve(node);
    serving.add(node);
  };
  const play = async (count: number) => {
    for (let i = 0; i < count; i++) {
      chains.begin(dice.pick([...serving]));
      await pool.advance(dice.pick([0, 1, 5, 30, 200]));
    }
  };
  for (const node of pool.nodes) serve(node);
  await pool.advance("3s");
  for (let deploy = 0; deploy < 2; deploy++) {
    await play(30);
    const old = dice.pick([...serving]);
    serving.delete(old);
    const left = old.leave();
    await play(10);
    await pool.until(left);
    serve(await (dice.chance(50) ? pool.restart(pool.nodes.indexOf(old)) : pool.add(options)));
  }
  await play(30);
  await pool.advance("10s");

  expect([...violations, ...chains.lostWrites()]).toEqual([]);
  expect(chains.orderedCount).toBeGreaterThan(80);
  expect(Math.min(...Object.values(chains.judged))).toBeGreaterThan(20);
});
