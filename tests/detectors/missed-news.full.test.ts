/** A member catches up with deaths that it has missed, and stale opinions fail no living member. */

import type { ExtendedPoolOptions } from "@hearsay/sim/pools/extended-pool";
import { describe, expect, it } from "vitest";
import { ExtendedPool } from "../facade.ts";
import { isFullTier } from "../tiers.ts";

const seeds = (short: number, full = 50) => Array.from({ length: isFullTier ? full : short }, (_, i) => i + 1);

/** A pool in which all members know and watch each other. The seed also sets the phase of its timers. */
function pool(size: number, seed: number, options: Partial<ExtendedPoolOptions> = {}) {
  const made = new ExtendedPool({ seed, size, ...options });
  made.addConverged(size);
  made.world.run(3500 + 37 * seed);
  return made;
}

/** Time until member 20 lists member 10 as failed: ms. */
function untilKnown({ world, nodes }: ExtendedPool): number | undefined {
  const isKnown = () => nodes[20]!.machine.serf.member(nodes[10]!.machine.name)?.status === "failed";
  return world.runUntil(isKnown, 60_000, 100);
}

describe.each([
  { size: 24, limitMs: 8000, seeds: seeds(2) },
  { size: 100, limitMs: 15_000, seeds: seeds(1, 5) },
])("among $size members, one that was cut off for 3 s knows within $limitMs ms of its return", (given) => {
  it.each([
    { death: "a crash", host: false, hostGraceMs: 0 },
    { death: "a lost machine", host: true, hostGraceMs: 0 },
    ...(isFullTier || given.size < 100
      ? [{ death: "a lost machine with watchers", host: true, hostGraceMs: 500 }]
      : []),
  ])("of $death", ({ host, hostGraceMs }) => {
    for (const seed of given.seeds) {
      const made = pool(given.size, seed, { extensions: () => ({ hostGraceMs }) });
      made.world.partition([made.nodes[20]!]);
      made.world.crash(made.nodes[10]!, { host });
      made.world.run(3000);
      made.world.heal();
      expect(untilKnown(made), `seed ${seed}`).toBeLessThanOrEqual(given.limitMs);
    }
  });
});

it.each([0, 14_000])("an unconfirmed suspicion fetches a missed death, after an own pause of %i ms", (pauseMs) => {
  for (const seed of seeds(4)) {
    const { world, nodes } = pool(5, seed);
    const state = () => nodes[4]!.machine.swim.member(nodes[1]!.machine.name)?.state;
    world.stall(nodes[4]!, pauseMs);
    world.run(pauseMs + 8000);
    // So short a silence seldom causes an exchange by itself.
    world.partition([nodes[4]!]);
    world.crash(nodes[1]!);
    world.run(1200);
    world.heal();
    world.runUntil(() => state() !== "alive", 60_000, 100);
    // Half of the suspicion's timeout.
    world.run(12_000);
    expect(state(), `seed ${seed}`).toBe("dead");
  }
});

it.each([4000, 8000, 15_000])("a split of 40 members that heals after %i ms fails no member within a side", (ms) => {
  // Each of the lengths has a third of the 50 seeds.
  for (const seed of seeds(1, 17).map((one) => one + ms / 200)) {
    const made = pool(40, seed);
    const first = made.nodes.slice(0, 20);
    const isFirst = (name: string) => first.some(({ machine }) => machine.name === name);
    const wrong: string[] = [];
    made.world.onEvent = ({ machine }, event) => {
      if (event.type === "member-failed" && isFirst(event.member.name) === isFirst(machine.name))
        wrong.push(`${machine.name} fails ${event.member.name}`);
    };
    made.world.partition(first);
    made.world.run(ms);
    made.world.heal();
    const isQuiet = () => made.agreed() && made.nodes.every(({ machine }) => machine.swim.suspectCount === 0);
    expect(made.world.runUntil(isQuiet, 60_000, 1000), `seed ${seed}`).toBeDefined();
    expect(wrong, `seed ${seed}`).toEqual([]);
  }
});

it("a stale list does not shorten the pause that a member survives", () => {
  for (const seed of seeds(1, 10)) {
    const made = pool(40, seed);
    const { world, nodes } = made;
    const minority = nodes.slice(35);
    world.partition(minority);
    world.run(45_000);
    const isListedDead = (name: string) =>
      minority.every(({ machine }) => machine.serf.member(name)?.status === "failed");
    const paused = nodes.slice(0, 35).find(({ machine }) => isListedDead(machine.name))!;
    // A dead message has another rule, so the gossip about this death must end before the partition does.
    world.run(5000);
    const wrong: string[] = [];
    world.onEvent = (node, event) => {
      if (event.type === "member-failed" && event.member.name === paused.machine.name && !minority.includes(node))
        wrong.push(node.machine.name);
    };
    world.heal();
    // The shortest suspicion timeout is 6.4 s.
    world.stall(paused, 6000);
    world.run(10_000);
    expect(wrong, `seed ${seed}`).toEqual([]);
  }
});
