/** Time until a user broadcast reaches half, 99 % and all of the members, when each member forwards it on receipt. */
import { bandwidth } from "./bandwidth.ts";
import { type FigureGroup, figuresOf, papers } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";
import type { Spread } from "./spread.ts";
import { broadcastLifeMs, spreadOf, transmitLimit } from "./transmissions.ts";

/** How fast news reaches the members. */
export interface Convergence {
  /** Time until half of the members have a broadcast. */
  readonly halfMs: number | null;
  /** Median time until 99 % have the broadcast. In a pool of fewer than 100, these are all members. */
  readonly ninetyNineMs: number | null;
  /** Time after which all members have it in half of all broadcasts. */
  readonly everyoneMs: number | null;
  /** The same for 99 of 100 broadcasts. */
  readonly everyoneBadMs: number | null;
  /** Time for which a member transmits a broadcast after receiving it: ms. */
  readonly lifeMs: number;
  /** How often each member transmits a broadcast. */
  readonly transmissions: number;
  /** Members that gossip misses, on average. The next push/pull brings them membership updates, but no user messages. */
  readonly missedMembers: number;
  /** @internal */
  readonly spread: Spread;
}

export function convergence(inputs: PlanInputs, steps?: number): Convergence {
  const spread = spreadOf(inputs, steps === undefined ? {} : { steps });
  return {
    halfMs: spread.shareMs(0.5),
    ninetyNineMs: spread.shareMs(0.99),
    everyoneMs: spread.everyoneMs(0.5),
    everyoneBadMs: spread.everyoneMs(0.99),
    lifeMs: broadcastLifeMs(inputs),
    transmissions: transmitLimit(inputs),
    missedMembers: missedMembers(inputs),
    spread,
  };
}

/** `n·e^(−m(1−ℓ))`, with `m` transmissions to random members. */
export function missedMembers(inputs: PlanInputs): number {
  return inputs.nodes * Math.exp(-transmitLimit(inputs) * (1 - inputs.loss));
}

export function convergenceGroup(inputs: PlanInputs, c: Convergence): FigureGroup {
  const figure = figuresOf(c);
  const recurrence = `push recurrence, ${papers.demers} 1.3, ${papers.pittel}; sim/src/plan/spread.ts`;
  const cost = bandwidth(inputs);
  return {
    key: "convergence",
    title: `By random gossip, a broadcast of ${inputs.broadcastBytes} bytes reaches`,
    figures: [
      figure("halfMs", "half", "ms", "u' = u e^(-received), by age of the news", recurrence),
      figure("ninetyNineMs", "99 %", "ms", "the same", recurrence),
      figure("everyoneMs", "all members, median", "ms", "n u = ln 2", recurrence),
      figure("everyoneBadMs", "all members, 99 in 100 times", "ms", "n u = 0.01", recurrence),
      figure(
        "missedMembers",
        "members it misses",
        "count",
        "n e^(-m (1 - loss)), m transmissions each",
        `${papers.demers} 1.4 (s = e^-m)`,
      ),
      {
        key: "packets",
        title: "packets in the pool",
        value: cost.broadcastPackets,
        unit: "count",
        formula: "n x transmissions, less those aboard pings and acks",
        source: "core/src/model/formulas.ts retransmitLimit; core/src/gossip/gossip.ts",
      },
    ],
  };
}
