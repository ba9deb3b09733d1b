/**
 * Performance of replicated state: time and traffic until one change reaches all nodes, and traffic while nothing
 * changes, compared with an exchange of the full state (`full-state.ts`). Also compares the modes of exchange.
 */
import { Rng } from "@hearsay/core";
import type { ExchangeMode } from "@hearsay/features/state/protocol/config/config";
import { stateHeapMb } from "@hearsay/sim/pools/state-warm";
import type { Experiment, Progress, Settings } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { epidemicModes } from "../spread/epidemic.ts";
import { numberList } from "../spread/spread-figures.ts";
import { SettingReader } from "../tools/read-settings.ts";
import { measureState, type StatePoint, type StateWork } from "./state-measure.ts";
import { StateOutput } from "./state-output.ts";

/** Smaller sizes that are measured in addition to a single given one, to show the growth. */
const ladder = [10, 30, 100, 300, 1000];
const mostNodes = 3000;
/** Largest pool in which the modes are compared: nodes. */
const mostCompared = 300;

export const state: Experiment = {
  name: "state",
  summary:
    "How fast replicated state reaches all nodes, and what it costs, compared with exchanging all of it; modes compared",
  settings: [
    {
      name: "nodes",
      help: "pool sizes; a single one is measured with smaller ones for comparison",
      kind: "list",
      whole: true,
      default: "10,30,100,300",
      min: 2,
      max: mostNodes,
    },
    { name: "keys", help: "keys in each node's map", kind: "integer", default: 5, min: 1, max: 200 },
    { name: "valueBytes", help: "size of a value", kind: "integer", default: 32, min: 16, max: 1000 },
    {
      name: "mode",
      help: "direction of updates in an exchange: from the node that opens it, to this node, or both",
      kind: "text",
      default: "push-pull",
      choices: epidemicModes,
    },
    {
      name: "gossipNodes",
      help: "members that each round repeats a write to; 0: anti-entropy only",
      kind: "integer",
      default: 3,
      min: 0,
      max: 20,
    },
    {
      name: "gossipIntervalMs",
      help: "interval between two gossip rounds: a tick",
      kind: "duration",
      default: 200,
      min: 10,
      max: 10_000,
    },
    {
      name: "syncIntervalMs",
      help: "between two exchanges that a node opens: a round",
      kind: "duration",
      default: 1000,
      min: 50,
      max: 60_000,
    },
    { name: "repeat", help: "changes of each kind in each pool", kind: "integer", default: 10, min: 1, max: 1000 },
    {
      name: "restMs",
      help: "time at rest that is measured",
      kind: "duration",
      default: 60_000,
      min: 1000,
      max: 3_600_000,
    },
    { name: "loss", help: "share of packets lost", kind: "share", default: 0, min: 0, max: 0.9 },
    {
      name: "latencyMs",
      help: "median of one packet's delay (log-normal), ms",
      kind: "number",
      // With a LAN's latency, the writer's wait would hide the number of hops.
      default: 10,
      min: 0.01,
      max: 1000,
    },
  ],
  heapMb(settings) {
    const nodes = numberList("nodes", settings.nodes, 2, mostNodes).at(-1)!;
    return stateHeapMb(nodes, { keysPerNode: Number(settings.keys), sharedKeys: 1 });
  },
  *run(report, settings) {
    yield* new State(report, settings).run();
  },
};

class State {
  readonly #sizes: readonly number[];
  readonly #base: Omit<StateWork, "seed" | "nodes">;
  readonly #rng: Rng;
  readonly #output: StateOutput;
  /** Nodes simulated up to now, and in total: for the progress. */
  #done = 0;
  #total = 1;

  constructor(report: Report, settings: Settings) {
    const read = new SettingReader(state, settings);
    const given = numberList("nodes", settings.nodes, 2, mostNodes);
    this.#sizes = given.length === 1 ? [...ladder.filter((size) => size < given[0]!), ...given] : given;
    this.#base = {
      keysPerNode: read.number("keys"),
      valueBytes: read.number("valueBytes"),
      mode: read.text("mode") as ExchangeMode,
      gossipNodes: read.number("gossipNodes"),
      gossipIntervalMs: read.number("gossipIntervalMs"),
      syncIntervalMs: read.number("syncIntervalMs"),
      loss: read.number("loss"),
      latencyMs: read.number("latencyMs"),
      restMs: read.number("restMs"),
      changes: read.number("repeat"),
    };
    this.#rng = new Rng(report.seed).fork("state");
    this.#output = new StateOutput(report, this.#base, this.#rng);
  }

  *run(): Generator<Progress, void, void> {
    const compared = Math.min(mostCompared, this.#sizes.at(-1)!);
    const modes = this.#comparisons();
    this.#total = this.#sizes.reduce((sum, size) => sum + size, 0) + modes.length * compared;
    for (const nodes of this.#sizes) this.#output.addSize(yield* this.#measure({ ...this.#base, nodes }));
    this.#output.beginModes(compared);
    for (const mode of modes) this.#output.addMode(yield* this.#measure({ ...this.#base, ...mode, nodes: compared }));
    this.#output.conclude();
    this.#output.explain();
  }

  /** Each mode alone, and the chosen mode together with gossip if that is enabled. */
  #comparisons(): Pick<StateWork, "mode" | "gossipNodes">[] {
    const { gossipNodes, mode } = this.#base;
    const alone = epidemicModes.map((each) => ({ mode: each, gossipNodes: 0 }));
    return gossipNodes > 0 ? [...alone, { mode, gossipNodes }] : alone;
  }

  *#measure(work: Omit<StateWork, "seed">): Generator<Progress, StatePoint, void> {
    const { nodes, mode, gossipNodes } = work;
    const doing = `${nodes} nodes, ${mode}, ${gossipNodes === 0 ? "no rumours" : `rumours to ${gossipNodes}`}`;
    const seed = this.#rng.fork(`pool ${nodes} ${mode} ${gossipNodes}`).uint32();
    const before = this.#done;
    const point = yield* measureState({ ...work, seed }, (share) => {
      return { share: (before + nodes * share) / this.#total, doing };
    });
    this.#done += nodes;
    return point;
  }
}
