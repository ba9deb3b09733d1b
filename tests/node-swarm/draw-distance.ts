/** Histories of the other families, among members with round trips of up to 600 ms. */
import { Dice } from "./dice.ts";
import { EVENT_SEEDS } from "./draw-events.ts";
import { OWNER_SEEDS } from "./draw-owners.ts";
import type { History } from "./history.ts";

export const DISTANCE_SEEDS = 10_000_000;

/** The families, in turn. The first family has all features but the cache, jobs, user events and queries. */
const families = [0, 0, 0, OWNER_SEEDS, EVENT_SEEDS];
/** A history ends after this many steps. */
const MAX_STEPS = 40;

/** @param draw draws the history of another family's seed */
export function drawDistantHistory(seed: number, draw: (seed: number) => History): History {
  const dice = new Dice(seed);
  const history = draw(families[seed % families.length]! + 1 + dice.below(100_000));
  const roundTripMs = dice.pick([80, 150, 300, 600]);
  // Either one member is remote, or all members are equally far from each other.
  const remote = dice.chance(50) ? dice.pick(history.nodes) : undefined;
  const nodes = history.nodes.map((node) => {
    if (remote === undefined) return { ...node, delayMs: roundTripMs / 4 };
    return node === remote ? { ...node, delayMs: roundTripMs / 2 } : node;
  });
  return { ...history, seed, roundTripMs, nodes, steps: history.steps.slice(0, MAX_STEPS) };
}
