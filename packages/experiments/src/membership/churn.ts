/**
 * Churn: members leave and crash at a given rate, and each is replaced by a member with a new name. Some members stay for
 * the whole run, and their member lists are measured: how far they deviate from the truth, how much traffic the pool
 * needs, and at which rate the broadcast queues grow without limit. The theoretical rate is reported for comparison
 * (`churn-capacity.ts`).
 */

import { lanConfig, Rng } from "@hearsay/core";
import { type SwimNode, SwimPool } from "@hearsay/sim/pools/swim-pool";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report, Row } from "@hearsay/sim/report/report";
import { duration, figure, range, shortfall } from "../tools/phrases.ts";
import { type Load, sent, viewsAgree } from "../tools/pool-watch.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { churnCapacity, updatesPerChange } from "./churn-capacity.ts";

const declared = {
  nodes: setting.integer("members; new ones replace those that end", 128, [8, 5000]),
  stableShare: setting.share("share of members that stay; their member lists are measured", 0.5, [0.05, 0.95]),
  rates: setting.list("members replaced per second", "0.5,2,5,10,20,40", [0.01, 1000]),
  crashShare: setting.share("replaced members that crash instead of leaving", 0.5, [0, 1]),
  runMs: setting.duration("how long each rate goes on", 30_000, [5000, 3_600_000]),
  settleMs: setting.duration("longest wait for agreement afterwards", 300_000, [0, 3_600_000]),
  metaBytes: setting.integer("meta of each member", 0, [0, 512]),
  gossipNodes: setting.integer("fan-out", lanConfig.gossipNodes, [1, 20]),
  repeat: setting.integer("runs of each rate", 1, [1, 100]),
};

type Values = ValuesOf<typeof declared>;

export const churn = defineExperiment({
  name: "churn",
  summary: "members come, leave and crash at a rate: errors of views, load, and the rate at which queues grow for ever",
  settings: declared,
  run,
});

/** Intervals at which queues are measured, and at which member lists are compared with the truth: ms. */
const queueEveryMs = 1000;
const viewsEveryMs = 5000;
/** Number of members whose lists are compared. */
const observers = 16;
/** Time between a leave and the end of its process, in which the leave spreads: ms. */
const leaveMs = 5000;
/**
 * A queue grows if it is longer in the last third than in the second third by this factor and by this number of entries.
 */
const growthFactor = 1.25;
const growthItems = 20;

interface Outcome {
  readonly changes: number;
  /** Mean queue length in the second and in the last third of the run, and the longest queue of any member. */
  readonly queueMiddle: number;
  readonly queueLast: number;
  readonly queueLongest: number;
  readonly queues: readonly (readonly [atMs: number, length: number])[];
  /**
   * Running members that are missing in member lists, and listed members that do not run: as shares of the running
   * members.
   */
  readonly missing: number;
  readonly stale: number;
  readonly load: Load;
  readonly nodeSeconds: number;
  /** Time from the last replacement until 99.9 % of all list entries are right, and until all are: ms. */
  readonly nearMs: number | undefined;
  readonly agreedMs: number | undefined;
}

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { nodes, crashShare, rates, repeat } = settings;
  const pool = new SwimPool({ seed: 0, size: 100_000, config: { gossipNodes: settings.gossipNodes } });
  const capacity = churnCapacity(pool, nodes, settings.metaBytes, crashShare);
  const limit = capacity.changesPerSecond;
  const table = report.table("churn", `Churn among ${nodes} members`, [
    { key: "rate", title: "replaced per second", digits: 1 },
    { key: "changes", title: "total" },
    { key: "ofCapacityPercent", title: "share of capacity, %", digits: 0 },
    { key: "queueMiddle", title: "queue, second third", digits: 1 },
    { key: "queueLast", title: "queue, last third", digits: 1 },
    { key: "queueLongest", title: "queue, max" },
    { key: "grows", title: "queue grows" },
    { key: "missingPercent", title: "missing entries, %", digits: 2 },
    { key: "stalePercent", title: "stale entries, %", digits: 2 },
    { key: "packetsPerSecond", title: "packets/s per node", digits: 1 },
    { key: "bytesPerSecond", title: "bytes/s per node" },
    { key: "nearS", title: "99.9 % correct after, s", digits: 1 },
    { key: "agreedS", title: "converged after, s", digits: 1 },
    { key: "agreedWorstS", title: "converged, worst, s", digits: 1 },
    { key: "disagreed", title: "runs not converged" },
  ]);
  const queues = report.plot(
    "queue-by-rate",
    "News waiting at a member",
    { title: "endings and newcomers a second", scale: "log" },
    { title: "queue in the last third" },
  );
  const lengths = report.plot(
    "queue-over-time",
    "News waiting at a member, by endings and newcomers a second",
    { title: "seconds" },
    { title: "queue, mean of all members" },
  );
  explain(report, settings, capacity);

  const tracker = new Tracker(rates.length * repeat);
  for (const rate of rates) {
    const doing = `${rate} endings and newcomers a second`;
    const start = (i: number) => measure(settings, rate, runSeed(report.seed, `churn ${rate} ${i}`));
    const outcomes = yield* tracker.repeat(doing, repeat, start, settings.runMs + 20_000);
    const row = rowOf(rate, limit, outcomes);
    table.rows.push(row);
    report.series(queues, "measured").points.push([rate, row.queueLast]);
    // A vertical line at the capacity, as high as the measured values.
    const height = Math.max(1, ...table.rows.map(({ queueLast }) => Number(queueLast)));
    report.series(queues, "capacity", "theory").points.splice(0, 2, [limit, 0], [limit, height]);
    const series = report.series(lengths, String(rate));
    for (const [atMs, length] of outcomes[0]!.queues) series.points.push([atMs / 1000, length]);
  }
  conclude(report, table.rows, limit);
}

function* measure(settings: Values, rate: number, seed: number): Steps<Outcome> {
  const { nodes } = settings;
  const config = { gossipNodes: settings.gossipNodes };
  const pool = new SwimPool({ seed, size: 100_000, fidelity: "objects", metaBytes: settings.metaBytes, config });
  pool.addConverged(nodes);
  const { world } = pool;
  const rng = new Rng(seed).fork("churn");
  const stable = pool.nodes.slice(0, Math.max(1, Math.min(nodes - 1, Math.round(nodes * settings.stableShare))));
  const changing = new Changes(pool, stable, rng, settings.crashShare);
  yield* advance(world, 5000);

  const before = sent(pool.nodes);
  const { runMs } = settings;
  const queues: [number, number][] = [];
  const missing: number[] = [];
  const stale: number[] = [];
  let longest = 0;
  const began = world.now;
  // A Poisson process: the times between replacements are exponentially distributed.
  const next = () => {
    changing.replaceOne();
    const at = world.now + (-1000 / rate) * Math.log(1 - rng.float());
    if (at < began + runMs) world.at(at, next);
  };
  world.at(began + (-1000 / rate) * Math.log(1 - rng.float()), next);
  for (let elapsed = 0; elapsed < runMs; elapsed += queueEveryMs) {
    yield* advance(world, Math.min(queueEveryMs, runMs - elapsed));
    const lengths = stable.map(({ machine }) => machine.queueLength("member"));
    queues.push([world.now - began, mean(lengths) ?? 0]);
    longest = Math.max(longest, worst(lengths) ?? 0);
    if ((elapsed / queueEveryMs) % (viewsEveryMs / queueEveryMs) !== 0 || elapsed < runMs / 4) continue;
    const errors = viewErrors(pool, stable, changing.settled());
    missing.push(errors.missing);
    stale.push(errors.stale);
  }
  const after = sent(pool.nodes);
  const third = (from: number, to: number) =>
    mean(queues.filter(([at]) => at > from * runMs && at <= to * runMs).map(([, length]) => length)) ?? 0;
  yield* advance(world, leaveMs);
  const { settleMs: limitMs } = settings;
  const ended = world.now;
  const nearMs = yield* advanceUntil(world, () => nearlyAgreed(pool), limitMs, 200);
  const restMs = Math.max(0, limitMs - (world.now - ended));
  const agreedMs = yield* advanceUntil(world, () => viewsAgree(pool), restMs, 200);
  return {
    changes: changing.count,
    queueMiddle: third(1 / 3, 2 / 3),
    queueLast: third(2 / 3, 1),
    queueLongest: longest,
    queues,
    missing: mean(missing) ?? 0,
    stale: mean(stale) ?? 0,
    load: { packets: after.packets - before.packets, bytes: after.bytes - before.bytes },
    nodeSeconds: (nodes * runMs) / 1000,
    nearMs: nearMs === undefined ? undefined : nearMs + leaveMs,
    agreedMs: agreedMs === undefined ? undefined : world.now - ended + leaveMs,
  };
}

/** Ends members and adds new ones. */
class Changes {
  count = 0;
  readonly #pool: SwimPool;
  readonly #rng: Rng;
  readonly #crashShare: number;
  readonly #stable: readonly SwimNode[];
  /** Running members that are not leaving, without the stable ones. */
  readonly #passing: SwimNode[];
  /** Start times of new members. They need some time to join. */
  readonly #bornAt = new Map<SwimNode, number>();

  /** All members except the stable ones are replaced in time. */
  constructor(pool: SwimPool, stable: readonly SwimNode[], rng: Rng, crashShare: number) {
    this.#pool = pool;
    this.#stable = stable;
    this.#rng = rng;
    this.#crashShare = crashShare;
    this.#passing = pool.nodes.slice(stable.length);
  }

  /** Members that have had enough time to join. */
  settled(): SwimNode[] {
    const { now } = this.#pool.world;
    const passing = this.#passing.filter((node) => now - (this.#bornAt.get(node) ?? Number.NEGATIVE_INFINITY) > 2000);
    return [...this.#stable, ...passing];
  }

  replaceOne(): void {
    const { world } = this.#pool;
    this.count++;
    const place = this.#rng.below(this.#passing.length);
    const ending = this.#passing[place]!;
    this.#passing[place] = this.#passing.at(-1)!;
    this.#passing.pop();
    if (this.#rng.float() < this.#crashShare) world.crash(ending, { host: true });
    else {
      world.act(ending, (machine, now) => machine.leave(now));
      world.at(world.now + leaveMs, () => world.crash(ending, { host: true }));
    }
    const newcomer = this.#pool.add();
    this.#bornAt.set(newcomer, world.now);
    // New members join through a stable member.
    this.#pool.join(newcomer, this.#stable[this.#rng.below(this.#stable.length)]!);
    this.#passing.push(newcomer);
  }
}

/**
 * Mean errors in the member lists of some watchers, as shares of `members`, which are the nodes that run and have had
 * time to join.
 */
function viewErrors(
  pool: SwimPool,
  watchers: readonly SwimNode[],
  members: readonly SwimNode[],
): { missing: number; stale: number } {
  const truth = new Set(members.map(({ machine }) => machine.name));
  const running = new Set(pool.living().map(({ machine }) => machine.name));
  const step = Math.max(1, Math.floor(watchers.length / observers));
  const missing: number[] = [];
  const stale: number[] = [];
  for (let i = 0; i < watchers.length; i += step) {
    const held = watchers[i]!.machine.members().filter(({ state }) => state === "alive" || state === "suspect");
    const known = held.filter(({ name }) => truth.has(name)).length;
    missing.push((truth.size - known) / truth.size);
    stale.push(held.filter(({ name }) => !running.has(name)).length / truth.size);
  }
  return { missing: mean(missing) ?? 0, stale: mean(stale) ?? 0 };
}

/** Whether at most one entry in a thousand over all lists is superfluous or missing. */
function nearlyAgreed(pool: SwimPool): boolean {
  const living = pool.living();
  const wrong = living.reduce((sum, { machine }) => sum + Math.abs(machine.aliveCount - living.length), 0);
  return wrong <= living.length ** 2 / 1000;
}

/** @param limit the capacity: replacements per second */
function rowOf(rate: number, limit: number, outcomes: readonly Outcome[]) {
  const middle = (of: (outcome: Outcome) => number) => median(outcomes.map(of))!;
  const agreed = outcomes.flatMap(({ agreedMs }) => agreedMs ?? []);
  const queueMiddle = middle((outcome) => outcome.queueMiddle);
  const queueLast = middle((outcome) => outcome.queueLast);
  const grows = queueLast > growthFactor * queueMiddle && queueLast > queueMiddle + growthItems;
  return {
    rate,
    changes: middle(({ changes }) => changes),
    ofCapacityPercent: (100 * rate) / limit,
    queueMiddle,
    queueLast,
    queueLongest: Math.max(...outcomes.map(({ queueLongest }) => queueLongest)),
    grows: grows ? "yes" : "no",
    missingPercent: 100 * middle(({ missing }) => missing),
    stalePercent: 100 * middle(({ stale }) => stale),
    packetsPerSecond: middle(({ load, nodeSeconds }) => load.packets / nodeSeconds),
    bytesPerSecond: middle(({ load, nodeSeconds }) => load.bytes / nodeSeconds),
    nearS: seconds(median(outcomes.flatMap(({ nearMs }) => nearMs ?? []))),
    agreedS: seconds(median(agreed)),
    agreedWorstS: seconds(worst(agreed)),
    disagreed: outcomes.length - agreed.length,
  };
}

function explain(report: Report, { nodes, crashShare }: Values, capacity: ReturnType<typeof churnCapacity>): void {
  report.notes.push(
    `Capacity: ${capacity.changesPerSecond.toFixed(1)} replacements per second. Packets/s of gossip and probes x floor(packet ` +
      `bytes / update bytes) / transmissions = ${capacity.updatesPerSecond.toFixed(1)} updates/s of ` +
      `${capacity.updateBytes.toFixed(0)} bytes, at ${updatesPerChange(crashShare).toFixed(2)} updates per replacement. ` +
      `Transmissions assume ${nodes} members; recently failed members can raise them. Above the capacity, queues fill. They grow ` +
      "without bound only far above it, because a newer update of a member replaces the queued one, and a member that misses an " +
      "update does not forward it.",
    `Queue grows: its mean in the last third exceeds ${growthFactor} times the mean of the second third, and is ${growthItems} ` +
      "items larger.",
    "Queues and entries are counted on the members that stay. Missing: a running member that joined over two seconds ago is not " +
      "listed as alive or suspect. Stale: a stopped member still is. Both are shares of the members, sampled after the first " +
      "quarter of the run.",
    "Converged: a member that missed a death keeps the stale entry until it probes that member itself. That takes up to two " +
      "probe intervals per member of the pool.",
  );
}

function conclude(report: Report, rows: readonly Row[], limit: number): void {
  const growing = rows.filter(({ grows }) => grows === "yes").map(({ rate }) => rate);
  report.conclusions.push(
    `At ${range(rows, "rate")} replacements per second, member lists lack ${range(rows, "missingPercent")} % of the members, ` +
      `and stale entries add ${range(rows, "stalePercent")} %. Afterwards, the lists take ${duration(rows, "agreedS", "s")} to converge (medians).`,
    ...shortfall(rows, "disagreed", "Runs that did not converge"),
    `In theory, gossip can carry ${figure(limit)} replacements per second. ` +
      `Rates at which the queues kept growing: ${growing.join(", ") || "none"}.`,
  );
}
