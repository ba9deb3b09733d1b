/**
 * Performance of replicated state: time and traffic until one change reaches all nodes, and traffic while nothing
 * changes, compared with an exchange of the full state (`full-state.ts`). Also compares the modes of exchange.
 */

import { Rng } from "@hearsay/core";
import { stateHeapMb } from "@hearsay/sim/pools/state-warm";
import type { Progress } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { epidemicModes } from "../spread/epidemic.ts";
import { defineExperiment, setting, sizesOf, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { createPool, measureState, type StatePoint, type StateWork } from "./state-measure.ts";
import { StateOutput } from "./state-output.ts";

/** Smaller sizes that are measured in addition to a single given one, to show the growth. */
const ladder = [10, 30, 100, 300, 1000];
/** Largest pool in which the modes are compared: nodes. Each mode is a further simulation of that pool. */
const mostCompared = 300;

const declared = {
  nodes: setting.integers(
    "pool sizes; a single one is measured with smaller ones for comparison",
    "10,30,100,300",
    [2, 3000],
  ),
  keys: setting.integer("keys in each node's map", 5, [1, 200]),
  valueBytes: setting.integer("size of a value", 32, [16, 1000]),
  mode: setting.choice(
    "direction of updates in an exchange: from the node that opens it, to this node, or both",
    "push-pull",
    epidemicModes,
  ),
  gossipNodes: setting.integer(
    "0: anti-entropy only; any other fan-out pushes each write to fixed neighbours",
    3,
    [0, 20],
  ),
  gossipIntervalMs: setting.duration("interval between two gossip rounds: a tick", 200, [10, 10_000]),
  syncIntervalMs: setting.duration("between two exchanges that a node opens: a round", 1000, [50, 60_000]),
  repeat: setting.integer("changes of each kind in each pool", 10, [1, 1000]),
  restMs: setting.duration("time at rest that is measured", 60_000, [1000, 3_600_000]),
  loss: setting.share("share of packets lost", 0, [0, 0.9]),
  // With a LAN's latency, the writer's wait would hide the number of hops.
  latencyMs: setting.number("median of one packet's delay (log-normal), ms", 10, [0.01, 1000]),
};

type Values = ValuesOf<typeof declared>;

export const state = defineExperiment({
  name: "state",
  summary:
    "How fast replicated state reaches all nodes, and what it costs, compared with exchanging all of it; modes compared",
  settings: declared,
  heapMb: ({ nodes, keys }) => stateHeapMb(Math.max(...nodes), { keysPerNode: keys, sharedKeys: 1 }),
  run,
});

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { keys, valueBytes, mode, gossipNodes, gossipIntervalMs, syncIntervalMs, loss, latencyMs, restMs } = settings;
  const timing = { gossipIntervalMs, syncIntervalMs, latencyMs, restMs };
  const base = { ...timing, keysPerNode: keys, valueBytes, mode, gossipNodes, loss, changes: settings.repeat };
  const rng = new Rng(report.seed).fork("state");
  const output = new StateOutput(report, base, rng);
  const sizes = sizesOf(settings.nodes, ladder);
  const compared = Math.min(mostCompared, sizes.at(-1)!);
  // Each mode alone, and the chosen mode together with gossip if that is enabled.
  const alone = epidemicModes.map((each) => ({ mode: each, gossipNodes: 0 }));
  const modes = gossipNodes > 0 ? [...alone, { mode, gossipNodes }] : alone;
  const tracker = new Tracker(sizes.reduce((sum, size) => sum + size, 0) + modes.length * compared);

  for (const nodes of sizes) output.addSize(yield* measure({ ...base, nodes }, rng, tracker));
  output.beginModes(compared);
  for (const each of modes) output.addMode(yield* measure({ ...base, ...each, nodes: compared }, rng, tracker));
  output.conclude();
  output.explain();
}

function* measure(given: Omit<StateWork, "seed">, rng: Rng, tracker: Tracker): Generator<Progress, StatePoint, void> {
  const { nodes, mode, gossipNodes, restMs, changes, syncIntervalMs } = given;
  const doing = `${nodes} nodes, ${mode}, ${gossipNodes === 0 ? "no gossip" : "gossip"}`;
  const work = { ...given, seed: rng.fork(`pool ${nodes} ${mode} ${gossipNodes}`).uint32() };
  const pool = yield* tracker.follow(doing, createPool(work), nodes, nodes / 2);
  const lengthMs = restMs + 2 * changes * syncIntervalMs * Math.log2(nodes);
  return yield* tracker.follow(doing, measureState(work, pool), lengthMs, nodes / 2);
}
