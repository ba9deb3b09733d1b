/**
 * Spread of an update: through simulated pools (`spread-pool.ts`) and as pure epidemics in rounds (`epidemic.ts`),
 * compared with theory. Rounds of a pool are counted in two ways: as time divided by the gossip interval, and as hops.
 */

import { Rng } from "@hearsay/core";
import type { Progress, Steps } from "@hearsay/sim/report/experiment";
import type { Report, Row, Table } from "@hearsay/sim/report/report";
import { logNormal } from "@hearsay/sim/world/latency";
import { duration, figure, shortfall } from "../tools/phrases.ts";
import type { Load } from "../tools/pool-watch.ts";
import { mean, median, worst } from "../tools/quantile.ts";
import { ascending, defineExperiment, setting, sizesOf, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { type Broadcast, headBytes, SpreadPool, shareMs } from "./spread-pool.ts";
import { type PoolPoint, SpreadRounds } from "./spread-rounds.ts";

/** Smaller sizes that are measured in addition to a single given one, to show the growth. */
const ladder = [10, 30, 100, 300, 1000, 3000, 10_000];
/** Largest pool in which fan-out and interval are varied: nodes. */
const mostVaried = 1000;

const declared = {
  nodes: setting.integers(
    "pool sizes; a single one is measured in detail, with smaller ones for comparison",
    "10,30,100,300,1000",
    [2, 20_000],
  ),
  gossipNodes: setting.integer("members that a node gossips to in one round (the fan-out)", 3, [1, 20]),
  gossipIntervalMs: setting.duration("at most one round of gossip in this time", 200, [10, 10_000]),
  fanouts: setting.integers("fan-outs to compare", "1,2,3,4,6", [1, 20]),
  intervals: setting.list("gossip intervals to compare, ms", "100,200,500", [10, 10_000]),
  repeat: setting.integer("broadcasts in each pool", 10, [1, 1000]),
  loss: setting.share("share of packets lost", 0, [0, 0.9]),
  latencyMs: setting.number("median of one packet's delay (log-normal), ms", 0.5, [0.01, 10_000]),
  payloadBytes: setting.integer("size of the message", 64, [headBytes, 1000]),
  epidemicRuns: setting.integer("seeds for each pure epidemic", 30, [1, 10_000]),
};

type Values = ValuesOf<typeof declared>;

export const spread = defineExperiment({
  name: "spread",
  summary: "How long news takes to reach 50, 99 and 100 % of a pool, beside the theory of epidemics",
  settings: declared,
  run: (report, settings) => new Spread(report, settings).run(),
});

class Spread {
  readonly #report: Report;
  readonly #settings: Values;
  readonly #sizes: readonly number[];
  /** Size of the pools in which fan-out and interval are varied. */
  readonly #varied: number;
  readonly #single: boolean;
  readonly #rng: Rng;
  readonly #tracker: Tracker;

  constructor(report: Report, settings: Values) {
    this.#report = report;
    this.#settings = settings;
    this.#rng = new Rng(report.seed).fork("spread");
    this.#single = ascending(settings.nodes).length === 1;
    this.#sizes = sizesOf(settings.nodes, ladder);
    this.#varied = Math.min(mostVaried, this.#sizes.at(-1)!);
    const variations = ascending(settings.fanouts).length + ascending(settings.intervals).length;
    this.#tracker = new Tracker(2 * this.#sizes.reduce((sum, size) => sum + size, 0) + this.#varied * variations);
  }

  *run(): Generator<Progress, void, void> {
    const { gossipNodes, loss, epidemicRuns } = this.#settings;
    const rounds = new SpreadRounds(this.#report, this.#rng, gossipNodes, loss, epidemicRuns);
    const varied = this.#varied;
    const points = yield* this.#bySize();
    for (const nodes of this.#sizes)
      yield* this.#tracker.follow(`epidemics of ${nodes}`, rounds.addSize(nodes), 1, nodes);
    for (const point of points) rounds.addPool(point);
    const deep = points.at(-1)!;
    rounds.uninformed(deep);
    if (this.#single) this.#broadcasts(deep);
    const { fanouts, intervals } = yield* this.#variations(varied);
    const row = poolRow(deep);
    this.#report.conclusions.push(
      `A broadcast takes ${duration([row], "everyoneMs", "ms")} to reach all ${deep.nodes} nodes (median), ` +
        `and each node receives ${figure(row.copies)} copies.`,
      rounds.conclusion(deep.nodes),
      rounds.growthConclusion(),
      rounds.uninformedConclusion(deep.nodes),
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
      const point = yield* this.#measure(nodes);
      table.rows.push({ nodes, ...poolRow(point) });
      points.push(point);
    }
    return points;
  }

  #measure(nodes: number, changes: Partial<Values> = {}): Generator<Progress, PoolPoint, void> {
    const { gossipNodes = this.#settings.gossipNodes, gossipIntervalMs = this.#settings.gossipIntervalMs } = changes;
    const doing = `${nodes} nodes, fan-out ${gossipNodes}, every ${gossipIntervalMs} ms`;
    const steps = this.#broadcast(nodes, gossipNodes, gossipIntervalMs);
    return this.#tracker.follow(doing, steps, 10 * gossipIntervalMs * this.#settings.repeat, nodes);
  }

  *#broadcast(nodes: number, gossipNodes: number, gossipIntervalMs: number): Steps<PoolPoint> {
    const { loss, latencyMs, payloadBytes, repeat } = this.#settings;
    yield 0;
    const rng = this.#rng.fork(`pool ${nodes} ${gossipNodes} ${gossipIntervalMs}`);
    const network = { loss, latency: logNormal(latencyMs) };
    const pool = new SpreadPool({ ...network, seed: rng.uint32(), nodes, gossipNodes, gossipIntervalMs, payloadBytes });
    yield* pool.settle();
    const broadcasts: Broadcast[] = [];
    for (let i = 0; i < repeat; i++) broadcasts.push(yield* pool.broadcast(rng.below(nodes)));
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
    for (const gossipNodes of ascending(this.#settings.fanouts))
      fanouts.rows.push(variationRow(yield* this.#measure(nodes, { gossipNodes })));
    const intervals = this.#report.table("intervals", `The full protocol, ${nodes} nodes: by gossip interval`, columns);
    for (const gossipIntervalMs of ascending(this.#settings.intervals))
      intervals.rows.push(variationRow(yield* this.#measure(nodes, { gossipIntervalMs })));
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
      const { worstMs: _, incomplete: __, ...cells } = poolRow({ ...point, broadcasts: [broadcast] });
      table.rows.push({ broadcast: i + 1, ...cells });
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
          `${this.#varied} nodes.`,
      );
    }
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
    worstMs: worst(ms(1)),
    intervals: everyone === null ? null : everyone / gossipIntervalMs,
    hops: median(broadcasts.map(({ hops }) => hops)),
    copies: mean(broadcasts.map(({ copies }) => copies / nodes)),
    incomplete: broadcasts.length - ms(1).length,
  };
}
