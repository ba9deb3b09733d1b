/** Histories of the other families, in pools where only TCP passes: always, or for a while. */
import { Dice } from "./dice.ts";
import { EVENT_SEEDS } from "./draw-events.ts";
import { OWNER_SEEDS } from "./draw-owners.ts";
import type { History, Step } from "./history.ts";

export const WITHOUT_UDP_SEEDS = 13_000_000;

/** The families, in turn. The first family has all features but the cache, jobs, user events and queries. */
const families = [0, 0, 0, OWNER_SEEDS, EVENT_SEEDS];
/** A history takes this many steps from its family. */
const MAX_STEPS = 40;

/** @param draw draws the history of another family's seed */
export function drawHistoryWithoutUdp(seed: number, draw: (seed: number) => History): History {
  const dice = new Dice(seed);
  const history = draw(families[seed % families.length]! + 1 + dice.below(100_000));
  const steps = history.steps.slice(0, MAX_STEPS);
  if (seed % 2 === 1) {
    // A join with enforced claims needs UDP.
    return { ...history, ...(history.signedClaims && { signedClaims: "observe" }), seed, steps, lacksUdp: true };
  }
  const blocked = dice.some(history.nodes, dice.pick([30, 100, 100])).map(({ name }) => name);
  const begin = dice.below(Math.ceil(steps.length / 2));
  steps.splice(begin + 1 + dice.below(steps.length), 0, ...blocked.map((on): Step => ({ do: "link", on })));
  const block = blocked.map((on): Step => ({ do: "link", on, blocksUdp: true }));
  steps.splice(begin, 0, ...block, { do: "wait", ms: dice.pick([0, 2000, 10_000]) });
  return { ...history, seed, steps };
}
