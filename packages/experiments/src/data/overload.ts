/**
 * Overload of anti-entropy (Scuttlebutt paper, section 5). Every member writes its own keys: first at a rate that packets
 * with a limited number of deltas can carry, then for a while much faster, then as before. Measures how stale copies
 * become and how soon they recover, for different orders of deltas in full packets, and with flow control.
 */

import type { DeltaOrder } from "@hearsay/features/state/protocol/config/config";
import { advance, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { logNormal } from "@hearsay/sim/world/latency";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { OverloadOutput, type OverloadSample } from "./overload-output.ts";
import { OverloadPool } from "./overload-pool.ts";

const declared = {
  nodes: setting.integer("members", 128, [2, 512]),
  keys: setting.integer("keys of each member", 64, [1, 1024]),
  packetWrites: setting.integer("deltas in a packet at most", 100, [1, 1000]),
  load: setting.number("normal write rate, as a share of what packets can carry", 0.55, [0.01, 10]),
  factor: setting.number("write rate during the overload, as a multiple of the normal rate", 2, [1, 100]),
  normalMs: setting.duration("time before the overload", 10_000, [1000, 3_600_000]),
  overloadMs: setting.duration("length of the overload", 20_000, [1000, 3_600_000]),
  afterMs: setting.duration("time after the overload", 40_000, [0, 3_600_000]),
  syncIntervalMs: setting.duration("interval between a member's rounds of anti-entropy", 1000, [50, 60_000]),
  latencyMs: setting.number("median of one packet's delay (log-normal), ms", 0.5, [0.01, 1000]),
};

type Values = ValuesOf<typeof declared>;

export const overload = defineExperiment({
  name: "overload",
  summary:
    "members write faster than packets can carry, for a while: staleness by order of deltas, and with flow control",
  settings: declared,
  run,
});

/** Interval between two measurements of the copies: ms. */
const sampleMs = 1000;
/** Packets are limited by the number of deltas, not by bytes: this has space for them and for a list of all owners. */
const packetBytes = 60_000;

/** One of the compared configurations. */
interface Variant {
  readonly name: string;
  readonly order: DeltaOrder;
  readonly hasFlow: boolean;
}

const variants: readonly Variant[] = [
  { name: "depth", order: "depth", hasFlow: false },
  { name: "breadth", order: "breadth", hasFlow: false },
  { name: "depth, flow control", order: "depth", hasFlow: true },
];

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const phases = [settings.normalMs, settings.overloadMs, settings.afterMs] as const;
  const { nodes, syncIntervalMs } = settings;
  const capacity = (2 * settings.packetWrites * 1000) / (nodes * syncIntervalMs);
  const rates = { capacity, normal: settings.load * capacity, factor: settings.factor };
  const output = new OverloadOutput(report, { variants: variants.map(({ name }) => name), nodes, phases, ...rates });
  const tracker = new Tracker(variants.length);
  for (const variant of variants) {
    const steps = measure(settings, variant, runSeed(report.seed, "overload"), rates.normal, phases, output);
    yield* tracker.follow(variant.name, steps, phases[0] + phases[1] + phases[2]);
  }
  output.conclude();
}

function* measure(
  settings: Values,
  variant: Variant,
  seed: number,
  normal: number,
  phases: readonly number[],
  output: OverloadOutput,
): Steps {
  const pool = poolOf(settings, variant, seed);
  output.begin(variant.name, variant.hasFlow);
  for (const [phase, ms] of phases.entries()) {
    pool.setRate(phase === 1 ? normal * settings.factor : normal);
    const end = pool.now + ms;
    while (pool.now < end) {
      yield* advance(pool, Math.min(sampleMs, end - pool.now));
      output.add(sampleOf(pool, phase));
    }
  }
  output.end();
}

function poolOf(settings: Values, { order, hasFlow }: Variant, seed: number): OverloadPool {
  const { packetWrites: maxPacketWrites, syncIntervalMs } = settings;
  return new OverloadPool({
    seed,
    nodes: settings.nodes,
    keys: settings.keys,
    latency: logNormal(settings.latencyMs),
    config: {
      order,
      maxPacketWrites,
      syncIntervalMs,
      mode: "push-pull",
      gossipNodes: 0,
      maxPacketBytes: packetBytes,
      maxKeysPerOwner: settings.keys,
      streamThresholdBytes: Number.POSITIVE_INFINITY,
      // At most as fast as one packet per round, as in the paper.
      flow: hasFlow ? { maxRate: Math.max(10, (maxPacketWrites * 1000) / syncIntervalMs) } : undefined,
    },
  });
}

function sampleOf(pool: OverloadPool, phase: number): OverloadSample {
  const { now, versions } = pool;
  const held = pool.nodes.reduce((sum, node) => sum + node.heldWrites, 0);
  return { atMs: now, phase, versions, held, ...pool.staleness() };
}
