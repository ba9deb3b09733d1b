/**
 * A rolling restart of a whole pool. Batch after batch, processes end by leaving or by crashing, and restart a moment
 * later under their names and addresses, without state, joining through a few seeds. Measures whether running processes
 * are declared dead, the time until all agree, and the number of events at each member's application.
 */

import { lanConfig, retransmitLimit, type SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { JoiningMachine, MachineOptions, Pool } from "@hearsay/sim/pools/pool";
import { advance, advanceUntil, type Experiment, type Progress, type Settings } from "@hearsay/sim/report/experiment";
import type { Plot, Report, Table } from "@hearsay/sim/report/report";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import { hearsayPool, machinesSetting, memberlistPool } from "../tools/machines.ts";
import { duration, groups, range, shortfall } from "../tools/phrases.ts";
import { type Observer, sent, viewsAgree, watchPool } from "../tools/pool-watch.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import { runSeed, SettingReader } from "../tools/read-settings.ts";

const hour = 3_600_000;

export const restart: Experiment = {
  name: "restart",
  summary: "a rolling restart of a whole pool: false deaths, events at each member, time until all agree",
  settings: [
    { name: "nodes", help: "members", kind: "integer", default: 96, min: 4, max: 10_000 },
    {
      name: "batches",
      help: "processes restarted at once",
      kind: "list",
      whole: true,
      default: "1,4,16",
      min: 1,
      max: 1000,
    },
    {
      name: "pauseMs",
      help: "from one batch's return to the next",
      kind: "duration",
      default: 5000,
      min: 0,
      max: hour,
    },
    { name: "downMs", help: "how long a process is away", kind: "duration", default: 2000, min: 1, max: hour },
    {
      name: "stop",
      help: "how processes end: by a leave, killed, or by a planned stop without a leave (term); both: the first two",
      kind: "text",
      default: "both",
      choices: ["both", "leave", "kill", "term"],
    },
    {
      name: "seeds",
      help: "members that others join through",
      kind: "integer",
      default: 3,
      min: 1,
      max: 100,
    },
    { name: "repeat", help: "runs of each", kind: "integer", default: 3, min: 1, max: 1000 },
    {
      name: "settleMs",
      help: "longest wait for agreement at the end",
      kind: "duration",
      default: 300_000,
      min: 1000,
      max: hour,
    },
    machinesSetting,
  ],
  run,
};

interface Outcome {
  /** Deaths in member lists of members whose process was running. */
  falseDeaths: number;
  /** Running members that were declared dead. */
  readonly wronglyDead: Set<number>;
  /** Deaths of processes that had really ended. */
  trueDeaths: number;
  leaves: number;
  joins: number;
  suspicions: number;
  readonly batchMs: number[];
  /** Batches after whose restart the running members did not agree before the next batch. */
  readonly unsettled: number[];
  agreedMs: number | undefined;
  kibPerNode: number;
}

/** Time for which a leaving process keeps running, so that its leave can spread: ms. */
const leaveMs = 2000;
/** Pause before a failed join is repeated: ms. */
const rejoinMs = 1000;
const settleMs = 5000;

function* run(report: Report, settings: Settings): Generator<Progress, void, void> {
  const read = new SettingReader(restart, settings);
  const stops = read.text("stop") === "both" ? (["leave", "kill"] as const) : [read.text("stop") as Stop];
  const batches = read.list("batches");
  const repeat = read.number("repeat");
  const nodes = read.number("nodes");
  const output = new Output(report, read);
  const cost = (batch: number) => Math.ceil(nodes / batch) + 10;
  const total = batches.reduce((sum, batch) => sum + cost(batch), 0) * stops.length * repeat;
  let spent = 0;
  for (const stop of stops) {
    for (const batch of batches) {
      const outcomes: Outcome[] = [];
      for (let i = 0; i < repeat; i++) {
        const before = spent;
        spent += cost(batch);
        const doing = `${batch} at once, ${stop}, run ${i + 1} of ${repeat}`;
        const progress = (share: number): Progress => ({ share: (before + share * cost(batch)) / total, doing });
        const pool = { seed: runSeed(report.seed, `restart ${batch} ${i}`), nodes };
        outcomes.push(
          read.text("machines") === "hearsay"
            ? yield* restartAll(hearsayPool(pool), read, stop, batch, progress)
            : yield* restartAll(memberlistPool(pool), read, stop, batch, progress),
        );
      }
      output.add(stop, batch, outcomes);
    }
  }
  output.conclude();
}

type Stop = "leave" | "kill" | "term";
type WatchedEvent = SwimEvent | ExtendedEvent;
type Restarting<E> = JoiningMachine<E> & Observer["machine"];

function* restartAll<M extends Restarting<E>, E extends WatchedEvent, O extends MachineOptions>(
  pool: Pool<M, E, O>,
  read: SettingReader,
  stop: Stop,
  batch: number,
  progress: (share: number) => Progress,
): Generator<Progress, Outcome, void> {
  const { world } = pool;
  const count = pool.nodes.length;
  yield* advance(world, settleMs, () => progress(0));
  const outcome = watchRestarts(pool);
  const before = sent(pool.nodes);
  const pauseMs = read.number("pauseMs");
  const rounds = Math.ceil(count / batch);
  for (let round = 0; round < rounds; round++) {
    const part = () => progress((0.9 * round) / rounds);
    const nodes = pool.nodes.slice(round * batch, (round + 1) * batch);
    if (stop === "leave") {
      for (const node of nodes) world.act(node, (machine, now) => machine.leave(now));
      yield* advance(world, leaveMs, part);
    }
    for (const node of nodes) {
      if (stop === "term") world.stop(node);
      else world.crash(node);
    }
    yield* advance(world, read.number("downMs"), part);
    for (const node of nodes) comeBack(pool, node, seedsOf(pool.nodes, read.number("seeds")));
    const back = world.now;
    const agreedMs = yield* advanceUntil(world, () => viewsAgree(pool), pauseMs, 100, part);
    if (agreedMs === undefined) outcome.unsettled.push(round);
    else outcome.batchMs.push(agreedMs);
    const last = round === rounds - 1;
    if (!last) yield* advance(world, back + pauseMs - world.now, part);
    else {
      const restMs = yield* advanceUntil(
        world,
        () => viewsAgree(pool),
        read.number("settleMs"),
        100,
        (share) => progress(0.9 + 0.1 * share),
      );
      outcome.agreedMs = restMs === undefined ? undefined : world.now - back;
    }
  }
  outcome.kibPerNode = (sent(pool.nodes).bytes - before.bytes) / 1024 / count;
  return outcome;
}

/** Seeds are evenly spread over the members, so that small batches leave one of them running. */
function seedsOf<N>(nodes: readonly N[], count: number): N[] {
  const total = nodes.length;
  const seeds = Math.min(count, total);
  return Array.from({ length: seeds }, (_, i) => nodes[Math.floor((i * total) / seeds)]!);
}

/**
 * Starts a new process under the same name. It joins through another node that is a seed, and through the next one if
 * that fails.
 */
function comeBack<M extends Restarting<E>, E extends WatchedEvent, O extends MachineOptions>(
  pool: Pool<M, E, O>,
  node: SimNode<M, E>,
  seeds: readonly SimNode<M, E>[],
): void {
  const others = seeds.filter((seed) => seed !== node);
  // A single seed joins through a node far from its batch, as an operator would do it.
  const { length } = pool.nodes;
  if (others.length === 0) others.push(pool.nodes[(node.index + (length >> 1)) % length]!);
  let next = node.index;
  const join = () => pool.join(node, others[next++ % others.length]!);
  const { generation, onEvent } = node;
  node.onEvent = (happened, now) => {
    onEvent?.(happened, now);
    const event: WatchedEvent = happened;
    if (event.type !== "join-result" || event.error === undefined) return;
    pool.world.at(pool.world.now + rejoinMs, () => {
      if (node.alive && node.generation === generation + 1) join();
    });
  };
  pool.restart(node);
  join();
}

function watchRestarts<M extends Restarting<E>, E extends WatchedEvent, O extends MachineOptions>(
  pool: Pool<M, E, O>,
): Outcome {
  const outcome: Outcome = {
    falseDeaths: 0,
    wronglyDead: new Set(),
    trueDeaths: 0,
    leaves: 0,
    joins: 0,
    suspicions: 0,
    batchMs: [],
    unsettled: [],
    agreedMs: undefined,
    kibPerNode: 0,
  };
  watchPool(pool, {
    dead(_observer, subject) {
      if (!pool.nodes[subject]!.alive) outcome.trueDeaths++;
      else {
        outcome.falseDeaths++;
        outcome.wronglyDead.add(subject);
      }
    },
    left: () => outcome.leaves++,
    joined(observer, subject) {
      if (observer.index !== subject) outcome.joins++;
    },
    suspected: () => outcome.suspicions++,
  });
  return outcome;
}

class Output {
  readonly #report: Report;
  readonly #table: Table;
  readonly #plot: Plot;
  readonly #nodes: number;

  constructor(report: Report, read: SettingReader) {
    this.#report = report;
    this.#nodes = read.number("nodes");
    this.#table = report.table("restart", `${this.#nodes} processes restarted, batch by batch`, [
      { key: "stop", title: "stopped by" },
      { key: "batch", title: "batch size" },
      { key: "falseDeaths", title: "false death events" },
      { key: "wronglyDead", title: "members affected" },
      { key: "trueDeaths", title: "true death events" },
      { key: "eventsPerNode", title: "events per node", digits: 1 },
      { key: "joinsPerNode", title: "joins", digits: 1 },
      { key: "leavesPerNode", title: "leaves", digits: 1 },
      { key: "suspicionsPerNode", title: "suspicions", digits: 1 },
      { key: "batchS", title: "batch converged, s", digits: 1 },
      { key: "batchWorstS", title: "worst batch, s", digits: 1 },
      { key: "unsettled", title: "batches not converged" },
      { key: "agreedS", title: "converged after last batch, s", digits: 1 },
      { key: "disagreed", title: "runs not converged" },
      { key: "kibPerNode", title: "KiB per node", digits: 1 },
    ]);
    this.#plot = report.plot(
      "restart",
      "Events at each member in a rolling restart",
      { title: "processes restarted at once", scale: "log" },
      { title: "joins, leaves, deaths and suspicions" },
    );
    const transmissions = retransmitLimit(lanConfig.retransmitMult, this.#nodes);
    const missed = this.#nodes * Math.exp(-transmissions);
    report.notes.push(
      "Batches not converged: the pool had not converged when the next batch began. In theory, a broadcast that every member " +
        `sends ${transmissions} times misses n e^-${transmissions} = ${missed.toPrecision(2)} members on average. These members ` +
        "wait for their next push/pull.",
      "A death event is false if the old or the new process of that name was running. This happens when a refutation runs out of " +
        "transmissions. Converged: every running process lists exactly the running processes.",
      "Peers do not declare a killed process dead if it returns before the suspicion timeout, because the new process refutes the " +
        "suspicion. Most joins are new processes learning of the other members.",
      "Seeds are spread evenly over the members. If one batch contains all seeds and leaves, it returns as a separate pool, " +
        "because the others do not retry members that have left.",
      "Joins, leaves and deaths are the events that an application gets; it gets suspicions only in raw pools. Counts are means " +
        "per member and run, and times are medians.",
    );
  }

  conclude(): void {
    const { rows } = this.#table;
    this.#report.conclusions.push(
      ...groups(rows, "stop").map(
        ([stop, some]) =>
          `In a rolling restart by ${stop}, ${range(some, "wronglyDead")} of ${this.#nodes} members are wrongly declared dead (means). ` +
          `After the last batch, the member lists take ${duration(some, "agreedS", "s")} to converge (medians).`,
      ),
      ...shortfall(rows, "disagreed", "Runs that did not converge"),
    );
  }

  add(stop: string, batch: number, outcomes: readonly Outcome[]): void {
    const average = (of: (outcome: Outcome) => number) => mean(outcomes.map(of))!;
    const perNode = (of: (outcome: Outcome) => number) => average(of) / this.#nodes;
    const agreed = outcomes.flatMap(({ agreedMs }) => agreedMs ?? []);
    const batchMs = outcomes.flatMap((outcome) => outcome.batchMs);
    const events = perNode((o) => o.falseDeaths + o.trueDeaths + o.joins + o.leaves + o.suspicions);
    this.#table.rows.push({
      stop,
      batch,
      falseDeaths: average(({ falseDeaths }) => falseDeaths),
      wronglyDead: average(({ wronglyDead }) => wronglyDead.size),
      trueDeaths: average(({ trueDeaths }) => trueDeaths),
      eventsPerNode: events,
      joinsPerNode: perNode(({ joins }) => joins),
      leavesPerNode: perNode(({ leaves }) => leaves),
      suspicionsPerNode: perNode(({ suspicions }) => suspicions),
      batchS: seconds(median(batchMs)),
      batchWorstS: seconds(worst(batchMs)),
      unsettled: average(({ unsettled }) => unsettled.length),
      agreedS: seconds(median(agreed)),
      disagreed: outcomes.length - agreed.length,
      kibPerNode: average(({ kibPerNode }) => kibPerNode),
    });
    this.#report.series(this.#plot, stop).points.push([batch, events]);
  }
}
