/** The complete capacity plan of a pool, as data. Pure: the same inputs give the same figures. */
import { type Bandwidth, bandwidth, bandwidthGroup, pushPullGroup } from "./bandwidth.ts";
import { type Churn, churn, churnGroup } from "./churn.ts";
import { type Convergence, convergence, convergenceGroup } from "./convergence.ts";
import { type Detection, detection, detectionGroup, hostLossGroup, processCrashGroup } from "./detection.ts";
import type { FigureGroup } from "./figure.ts";
import { isLargePool, type PlanInputs } from "./inputs.ts";
import { breakingPoint, type Limit, limitsOf } from "./limits.ts";
import { type Memory, memory, memoryGroup } from "./memory.ts";
import { type Mistakes, mistakes, mistakesGroup } from "./mistakes.ts";
import { userEventGroup } from "./user-events.ts";
import { largePoolGroup, wholeNodesGroup } from "./whole-nodes.ts";
import { type RegionsPlan, regionsGroup, regionsPlan, type ZonesPlan, zonesGroup, zonesPlan } from "./zones.ts";

/** The result of `plan`: predictions for a pool. */
export interface Plan {
  /** All inputs, including defaults. */
  readonly inputs: PlanInputs;
  /** Traffic of a member. */
  readonly bandwidth: Bandwidth;
  /** How fast a broadcast spreads. */
  readonly convergence: Convergence;
  /** How fast a failure is detected. */
  readonly detection: Detection;
  /** False suspicions and false positives. */
  readonly mistakes: Mistakes;
  /** Memory for the member list. */
  readonly memory: Memory;
  /** The rate of joins and crashes that gossip can carry. */
  readonly churn: Churn;
  /** Undefined with one zone. */
  readonly zones: ZonesPlan | undefined;
  /** Undefined with one region. */
  readonly regions: RegionsPlan | undefined;
  /** All figures with unit, formula and source, for text and for JSON. */
  readonly groups: readonly FigureGroup[];
  /** In descending order of use. */
  readonly limits: readonly Limit[];
  /** The smallest pool that reaches a limit with these settings; undefined if none does up to a million members. */
  readonly breaks: { readonly nodes: number; readonly limit: Limit } | undefined;
  /** Remarks for the reader. */
  readonly notes: readonly string[];
}

/**
 * Predicts a pool's traffic, memory, detection times and false failures by formulas, without a simulation.
 * @param inputs from `planInputs`, which checks them
 * @example
 * const { bandwidth, detection } = plan(planInputs(5000, { loss: 0.02 }));
 */
export function plan(inputs: PlanInputs): Plan {
  const traffic = bandwidth(inputs);
  const news = convergence(inputs);
  const crash = detection(inputs, news.spread);
  const wrong = mistakes(inputs);
  const held = memory(inputs);
  const changes = churn(inputs);
  const zones = inputs.zones > 1 ? zonesPlan(inputs, traffic) : undefined;
  const regions = inputs.regions > 1 ? regionsPlan(inputs) : undefined;
  return {
    inputs,
    bandwidth: traffic,
    convergence: news,
    detection: crash,
    mistakes: wrong,
    memory: held,
    churn: changes,
    zones,
    regions,
    groups: [
      bandwidthGroup(inputs, traffic),
      pushPullGroup(traffic),
      wholeNodesGroup(inputs, traffic),
      ...(isLargePool(inputs) ? [largePoolGroup(inputs)] : []),
      ...(zones ? [zonesGroup(inputs, zones)] : []),
      ...(regions ? [regionsGroup(inputs, regions)] : []),
      userEventGroup(inputs),
      convergenceGroup(inputs, news),
      processCrashGroup(inputs),
      ...(inputs.hostGraceMs ? [hostLossGroup(inputs)] : []),
      detectionGroup(inputs, crash),
      mistakesGroup(inputs, wrong),
      memoryGroup(held),
      churnGroup(changes),
    ],
    limits: limitsOf(inputs),
    breaks: breakingPoint(inputs),
    notes: notes(inputs, wrong),
  };
}

function notes(inputs: PlanInputs, wrong: Mistakes): string[] {
  const list = [
    "Figures are those of a node with default options, and without keys, counters, channels or rings.",
    "Keys: members pass a write on at once; under load, along a tree or once per interval.",
    "For keys, the fan-out governs only the repetitions.",
    "Steady writes cost each member two to three times their bytes; values above a packet cost them once.",
    "Bytes are payload, without label and encryption; IP and UDP add 28 bytes to each packet.",
    "Push/pulls count in full. Compression, which is on by default, saves up to about two thirds.",
    "Times hold for members that answer at once: a pause of a process adds to them.",
  ];
  if (inputs.loss > 0) {
    list.push(
      "Each packet is lost by itself here. Real losses come in bursts, which cause more mistakes than their mean.",
    );
  } else if (wrong.suspicionsPerPoolDay < 1) {
    list.push(
      "Without loss, no healthy member is suspected here; in real pools pauses and bursts of loss are the cause.",
    );
  }
  if (isLargePool(inputs)) {
    list.push("Gossip, churn and their limits are those of memberlist. Hearsay nodes send fewer copies of a change.");
  }
  if (inputs.zones > 1) {
    list.push("With levels each zone has a pool of its own, so the limits of a pool hold for each zone.");
  }
  if (inputs.config.pushPullIntervalMs === 0) {
    const until = isLargePool(inputs) ? "a digest of Hearsay nodes shows it" : "the next change";
    list.push(`Without push/pull, what gossip misses stays missed until ${until}.`);
  }
  return list;
}
