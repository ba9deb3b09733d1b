/**
 * Spread of an update: through simulated pools (`spread-pool.ts`) and as pure epidemics in rounds (`epidemic.ts`),
 * compared with theory. Rounds of a pool are counted in two ways: as time divided by the gossip interval, and as hops.
 */

import { Rng } from "@hearsay/core";
import type { Experiment, Progress, Settings } from "@hearsay/sim/report/experiment";
import type { Report, Row, Table } from "@hearsay/sim/report/report";
import type { Latency } from "@hearsay/sim/world/latency";
import { duration, figure, shortfall } from "../tools/phrases.ts";
import type { Load } from "../tools/pool-watch.ts";
import { largest, mean, median, numberList } from "./spread-figures.ts";
import { type Broadcast, headBytes, SpreadPool, shareMs } from "./spread-pool.ts";
import { type PoolPoint, SpreadRounds } from "./spread-rounds.ts";

/** Smaller sizes that are measured in addition to a single given one, to show the growth. */
const ladder = [10, 30, 100, 300, 1000, 3000, 10_000];
/** Largest pool in which fan-out and interval are varied: nodes. */
const mostVaried = 1000;
/** Standard deviation of the logarithm of delays, as in `lanLatency`. */
const latencySigma = 0.4;

export const spread: Experiment = {
  name: "spread",
  summary: "How long news takes to reach 50, 99 and 100 % of a pool, beside the theory of epidemics",
  settings: [
    {
      name: "nodes",
      help: "pool sizes; a single one is measured in detail, with smaller ones for comparison",
      kind: "list",
      whole: true,
      default: "10,30,100,300,1000",
      min: 2,
      max: 20_000,
    },
    {
      name: "gossipNodes",
      help: "members that a node gossips to in one round (the fan-out)",
      kind: "integer",
      default: 3,
      min: 1,
      max: 20,
    },
    {
      name: "gossipIntervalMs",
      help: "at most one round of gossip in this time",
      kind: "duration",
      default: 200,
      min: 10,
      max: 10_000,
    },
    {
      name: "fanouts",
      help: "fan-outs to compare",
      kind: "list",
      whole: true,
      default: "1,2,3,4,6",
      min: 1,
      max: 20,
    },
    {
      name: "intervals",
      help: "gossip intervals to compare, ms",
      kind: "list",
      default: "100,200,500",
      min: 10,
      max: 10_000,
    },
    { name: "repeat", help: "broadcasts in each pool", kind: "integer", default: 10, min: 1, max: 1000 },
    { name: "loss", help: "share of packets lost", kind: "share", default: 0, min: 0, max: 0.9 },
    {
      name: "latencyMs",
      help: "median of one packet's delay (log-normal), ms",
      kind: "number",
      default: 0.5,
      min: 0.01,
      max: 10_000,
    },
    {
      name: "payloadBytes",
      help: "size of the message",
      kind: "integer",
      default: 64,
      min: headBytes,
      max: 1000,
    },
    {
      name: "epidemicRuns",
      help: "seeds for each pure epidemic",
      kind: "integer",
      default: 30,
      min: 1,
      max: 10_000,
    },
  ],
  *run(report, settings) {
    yield* new Spread(report, settings).run();
  },
};

class Spread {
  readonly #report: Report;
  readonly #sizes: readonly number[];
  readonly #single: boolean;
  readonly #fanouts: readonly number[];
  readonly #intervals: readonly number[];
  readonly #gossipNodes: number;
  readonly #gossipIntervalMs: number;
  readonly #repeat: number;
  readonly #loss: number;
  readonly #latency: Latency;
  readonly #payloadBytes: number;
  readonly #rounds: SpreadRounds;
  readonly #rng: Rng;
  /** Nodes simulated up to now, and in total: for the progress. */
  #done = 0;
  #total = 1;

  constructor(report: Report, settings: Settings) {
    this.#report = report;
    this.#rng = new Rng(report.seed).fork("spread");
    const given = numberList("nodes", settings.nodes, 2, 20_000);
    this.#single = given.length === 1;
    this.#sizes = this.#single ? [...ladder.filter((size) => size < given[0]!), ...given] : given;
    this.#fanouts = numberList("fanouts", settings.fanouts, 1, 20);
    this.#intervals = numberList("intervals", settings.intervals, 10, 10_000);
    this.#gossipNodes = Number(settings.gossipNodes);
    this.#gossipIntervalMs = Number(settings.gossipIntervalMs);
    this.#repeat = Number(settings.repeat);
    this.#loss = Number(settings.loss);
    this.#latency = { kind: "lognormal", medianMs: Number(settings.latencyMs), sigma: latencySigma };
    this.#payloadBytes = Number(settings.payloadBytes);
    this.#rounds = new SpreadRounds(report, this.#rng, this.#gossipNodes, this.#loss, Number(settings.epidemicRuns));
  }

  get #depth(): number {
    return this.#sizes.at(-1)!;
  }

  *run(): Generator<Progress, void, void> {
    const varied = Math.min(mostVaried, this.#depth);
    const sum = this.#sizes.reduce((total, size) => total + size, 0);
    this.#total = 2 * sum + varied * (this.#fanouts.length + this.#intervals.length);
    const points = yield* this.#bySize();
    for (const nodes of this.#sizes) {
      yield this.#at(0, `epidemics of ${nodes}`);
      this.#rounds.addSize(nodes);
      this.#done += nodes;
    }
    for (const point of points) this.#rounds.addPool(point);
    const deep = points.at(-1)!;
    this.#rounds.uninformed(deep);
    if (this.#single) this.#broadcasts(deep);
    const { fanouts, intervals } = yield* this.#variations(varied);
    const row = poolRow(deep);
    this.#report.conclusions.push(
      `A broadcast takes ${duration([row], "everyoneMs", "ms")} to reach all ${deep.nodes} nodes (median), ` +
        `and each node receives ${figure(row.copies)} copies.`,
      this.#rounds.conclusion(deep.nodes),
      this.#rounds.growthConclusion(),
      this.#rounds.uninformedConclusion(deep.nodes),
      tradeOff(fanouts, varied, ({ gossipNodes }) => `fan-out ${gossipNodes}`),
      tradeOff(intervals, varied, ({ gossipIntervalMs }) => `an interval of ${gossipIntervalMs} ms`),
      ...shortfall(
        [...points.map(poolRow), ...fanouts.rows, ...intervals.rows],
        "incomplete",
        "Broadcasts that missed a node",
      ),
    );
    this.#explain();
  }

  // Simulated pools

  *#bySize(): Generator<Progress, PoolPoint[], void> {
    const table = this.#report.table("pools", "The full protocol: time to spread one broadcast", [
      { key: "nodes", title: "nodes" },
      ...poolColumns,
    ]);
    const points: PoolPoint[] = [];
    for (const nodes of this.#sizes) {
      const point = yield* this.#measure(nodes, this.#gossipNodes, this.#gossipIntervalMs);
      table.rows.push({ nodes, ...poolRow(point) });
      points.push(point);
    }
    return points;
  }

  *#measure(nodes: number, gossipNodes: number, gossipIntervalMs: number): Generator<Progress, PoolPoint, void> {
    const doing = `${nodes} nodes, fan-out ${gossipNodes}, every ${gossipIntervalMs} ms`;
    yield this.#at(0, doing);
    const rng = this.#rng.fork(`pool ${nodes} ${gossipNodes} ${gossipIntervalMs}`);
    const pool = new SpreadPool({
      seed: rng.uint32(),
      nodes,
      gossipNodes,
      gossipIntervalMs,
      loss: this.#loss,
      latency: this.#latency,
      payloadBytes: this.#payloadBytes,
    });
    yield* pool.settle(() => this.#at(0, doing));
    const broadcasts: Broadcast[] = [];
    for (let i = 0; i < this.#repeat; i++) {
      broadcasts.push(
        yield* pool.broadcast(rng.below(nodes), () => this.#at((nodes * (i + 0.5)) / this.#repeat, doing)),
      );
    }
    this.#done += nodes;
    return { nodes, gossipNodes, gossipIntervalMs, broadcasts };
  }

  *#variations(nodes: number): Generator<Progress, { fanouts: Table; intervals: Table }, void> {
    const columns = [
      { key: "gossipNodes", title: "fan-out" },
      { key: "gossipIntervalMs", title: "interval, ms" },
      ...poolColumns,
      { key: "peakPackets", title: "peak packets/s per node", digits: 1 },
      { key: "peakBytes", title: "peak bytes/s per node" },
    ];
    const fanouts = this.#report.table("fanouts", `The full protocol, ${nodes} nodes: by fan-out`, columns);
    for (const gossipNodes of this.#fanouts) {
      const point = yield* this.#measure(nodes, gossipNodes, this.#gossipIntervalMs);
      fanouts.rows.push(variationRow(point));
    }
    const intervals = this.#report.table("intervals", `The full protocol, ${nodes} nodes: by gossip interval`, columns);
    for (const gossipIntervalMs of this.#intervals) {
      const point = yield* this.#measure(nodes, this.#gossipNodes, gossipIntervalMs);
      intervals.rows.push(variationRow(point));
    }
    return { fanouts, intervals };
  }

  #broadcasts(point: PoolPoint): void {
    const table = this.#report.table("broadcasts", `The full protocol, ${point.nodes} nodes: each broadcast`, [
      { key: "broadcast", title: "broadcast" },
      { key: "halfMs", title: "50 %, ms", digits: 1 },
      { key: "mostMs", title: "99 %, ms", digits: 1 },
      { key: "everyoneMs", title: "100 %, ms", digits: 1 },
      { key: "intervals", title: "100 %, intervals", digits: 2 },
      { key: "hops", title: "hops" },
      { key: "copies", title: "copies per node", digits: 1 },
    ]);
    for (const [i, broadcast] of point.broadcasts.entries()) {
      const ms = (share: number) => shareMs(broadcast, point.nodes, share) ?? null;
      const everyoneMs = ms(1);
      table.rows.push({
        broadcast: i + 1,
        halfMs: ms(0.5),
        mostMs: ms(0.99),
        everyoneMs,
        intervals: everyoneMs === null ? null : everyoneMs / point.gossipIntervalMs,
        hops: broadcast.hops,
        copies: broadcast.copies / point.nodes,
      });
    }
  }

  // Explanations

  #explain(): void {
    this.#report.notes.push(
      "For the full protocol, rounds are counted in two ways: as time divided by the gossip interval, and as hops, the longest " +
        "path on which a node first received the message.",
      "Intervals are fewer than synchronous rounds, because an idle member forwards a message within a twentieth of an interval. " +
        "So one wave crosses the pool before the second round begins. The wave misses the share s = exp(-f(1-loss)(1-s)), and each " +
        "further interval divides the rest by about exp(f(1-loss)). This holds while hops x latency is much shorter than the " +
        "interval. Rounds have a jitter of a tenth.",
      "Hops are more than synchronous rounds, because many fast hops often overtake a few slow ones, especially with a small " +
        "fan-out.",
      "Recurrences: push u' = u exp(-f(1-loss)(1-u)), pull u' = u (1 - (1-loss)^2 (1-u))^f, push-pull both factors. All nodes " +
        "know when exp(-n u) >= 1/2. The recurrences start with one informed node, and ignore the variance of the first rounds.",
      "Formulas, up to a constant: push log_{1+f(1-loss)} n + ln n / (f(1-loss)); without loss pull log_{1+f} n + log_{1+f} ln n, " +
        "push-pull log_{1+2f} n + log_{1+f} ln n.",
      "Copies count all arrivals, including duplicates. Each node uses its whole transmission limit of 4 ceil(log10(n+1)).",
      "Peak: the traffic that a node sends in the busiest gossip interval of a broadcast, probes included (means). A higher " +
        "fan-out or a shorter interval sends the same copies in less time.",
    );
    if (this.#single) {
      this.#report.notes.push(
        `One size was asked for: the smaller ones are there to show the growth. Fan-out and interval are varied at ` +
          `${Math.min(mostVaried, this.#depth)} nodes.`,
      );
    }
  }

  #at(nodes: number, doing: string): Progress {
    return { share: Math.min(1, (this.#done + nodes) / this.#total), doing };
  }
}

const poolColumns = [
  { key: "halfMs", title: "50 %, ms", digits: 1 },
  { key: "mostMs", title: "99 %, ms", digits: 1 },
  { key: "everyoneMs", title: "100 %, ms", digits: 1 },
  { key: "worstMs", title: "100 %, worst, ms", digits: 1 },
  { key: "intervals", title: "100 %, intervals", digits: 2 },
  { key: "hops", title: "hops", digits: 1 },
  { key: "copies", title: "copies per node", digits: 1 },
  { key: "incomplete", title: "incomplete runs" },
] as const;

/** Compares the time and the cost in the first and the last row. */
function tradeOff({ rows }: Table, nodes: number, setting: (row: Row) => string): string {
  const ends = [...new Set([rows[0]!, rows.at(-1)!])].map(
    (row) =>
      `${setting(row)} takes ${duration([row], "everyoneMs", "ms")} at a peak of ${figure(row.peakPackets)} packets/s per node`,
  );
  return `Among ${nodes} nodes, ${ends.join("; ")}.`;
}

function variationRow(point: PoolPoint): Row {
  const { nodes, gossipNodes, gossipIntervalMs, broadcasts } = point;
  const rate = (key: keyof Load) => mean(broadcasts.map(({ peak }) => peak[key] / nodes / (gossipIntervalMs / 1000)));
  return { gossipNodes, gossipIntervalMs, ...poolRow(point), peakPackets: rate("packets"), peakBytes: rate("bytes") };
}

function poolRow({ nodes, gossipIntervalMs, broadcasts }: PoolPoint) {
  const ms = (share: number) => broadcasts.flatMap((broadcast) => shareMs(broadcast, nodes, share) ?? []);
  const everyone = median(ms(1));
  return {
    halfMs: median(ms(0.5)),
    mostMs: median(ms(0.99)),
    everyoneMs: everyone,
    worstMs: largest(ms(1)),
    intervals: everyone === null ? null : everyone / gossipIntervalMs,
    hops: median(broadcasts.map(({ hops }) => hops)),
    copies: mean(broadcasts.map(({ copies }) => copies / nodes)),
    incomplete: broadcasts.length - ms(1).length,
  };
}
