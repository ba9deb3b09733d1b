/**
 * A rolling restart of a whole pool. Batch after batch, processes end by leaving or by crashing, and restart a moment
 * later under their names and addresses, without state, joining through a few seeds. Measures whether running processes
 * are declared dead, the time until all agree, and the number of events at each member's application.
 */

import { lanConfig, retransmitLimit, type SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/sim/pools/hearsay-machine";
import type { JoiningMachine, MachineOptions, Pool } from "@hearsay/sim/pools/pool";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import { hearsayPool, machinesSetting, memberlistPool } from "../tools/machines.ts";
import { duration, groups, range, shortfall } from "../tools/phrases.ts";
import { type Observer, sent, viewsAgree, watchPool } from "../tools/pool-watch.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";

const hour = 3_600_000;

const declared = {
  nodes: setting.integer("members", 96, [4, 10_000]),
  batches: setting.integers("processes restarted at once", "1,4,16", [1, 1000]),
  pauseMs: setting.duration("from one batch's return to the next", 5000, [0, hour]),
  downMs: setting.duration("how long a process is away", 2000, [1, hour]),
  stop: setting.choice(
    "how processes end: by a leave, killed, or by a planned stop without a leave (term); both: the first two",
    "both",
    ["both", "leave", "kill", "term"],
  ),
  seeds: setting.integer("members that others join through", 3, [1, 100]),
  repeat: setting.integer("runs of each", 3, [1, 1000]),
  settleMs: setting.duration("longest wait for agreement at the end", 300_000, [1000, hour]),
  machines: machinesSetting,
};

type Values = ValuesOf<typeof declared>;

export const restart = defineExperiment({
  name: "restart",
  summary: "a rolling restart of a whole pool: false deaths, events at each member, time until all agree",
  settings: declared,
  run,
});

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

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const stops = settings.stop === "both" ? (["leave", "kill"] as const) : [settings.stop];
  const { batches, repeat, nodes } = settings;
  const table = report.table("restart", `${nodes} processes restarted, batch by batch`, [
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
  const plot = report.plot(
    "restart",
    "Events at each member in a rolling restart",
    { title: "processes restarted at once", scale: "log" },
    { title: "joins, leaves, deaths and suspicions" },
  );
  explain(report, nodes);

  const cost = (batch: number) => Math.ceil(nodes / batch) + 10;
  const tracker = new Tracker(batches.reduce((sum, batch) => sum + cost(batch), 0) * stops.length * repeat);
  for (const stop of stops) {
    for (const batch of batches) {
      const start = (i: number) => {
        const pool = { seed: runSeed(report.seed, `restart ${batch} ${i}`), nodes };
        return settings.machines === "hearsay"
          ? restartAll(hearsayPool(pool), settings, stop, batch)
          : restartAll(memberlistPool(pool), settings, stop, batch);
      };
      const lengthMs = settleMs + Math.ceil(nodes / batch) * (leaveMs + settings.downMs + settings.pauseMs);
      const outcomes = yield* tracker.repeat(`${batch} at once, ${stop}`, repeat, start, lengthMs, cost(batch));
      const row = rowOf(nodes, stop, batch, outcomes);
      table.rows.push(row);
      report.series(plot, stop).points.push([batch, row.eventsPerNode]);
    }
  }
  const { rows } = table;
  report.conclusions.push(
    ...groups(rows, "stop").map(
      ([stop, some]) =>
        `In a rolling restart by ${stop}, ${range(some, "wronglyDead")} of ${nodes} members are wrongly declared dead (means). ` +
        `After the last batch, the member lists take ${duration(some, "agreedS", "s")} to converge (medians).`,
    ),
    ...shortfall(rows, "disagreed", "Runs that did not converge"),
  );
}

type Stop = "leave" | "kill" | "term";
type WatchedEvent = SwimEvent | ExtendedEvent;
type Restarting<E> = JoiningMachine<E> & Observer["machine"];

function* restartAll<M extends Restarting<E>, E extends WatchedEvent, O extends MachineOptions>(
  pool: Pool<M, E, O>,
  settings: Values,
  stop: Stop,
  batch: number,
): Steps<Outcome> {
  const { world } = pool;
  const count = pool.nodes.length;
  yield* advance(world, settleMs);
  const outcome = watchRestarts(pool);
  const before = sent(pool.nodes);
  const { pauseMs } = settings;
  const rounds = Math.ceil(count / batch);
  for (let round = 0; round < rounds; round++) {
    const nodes = pool.nodes.slice(round * batch, (round + 1) * batch);
    if (stop === "leave") {
      for (const node of nodes) world.act(node, (machine, now) => machine.leave(now));
      yield* advance(world, leaveMs);
    }
    for (const node of nodes) {
      if (stop === "term") world.stop(node);
      else world.crash(node);
    }
    yield* advance(world, settings.downMs);
    for (const node of nodes) comeBack(pool, node, seedsOf(pool.nodes, settings.seeds));
    const back = world.now;
    const agreedMs = yield* advanceUntil(world, () => viewsAgree(pool), pauseMs, 100);
    if (agreedMs === undefined) outcome.unsettled.push(round);
    else outcome.batchMs.push(agreedMs);
    const last = round === rounds - 1;
    if (!last) yield* advance(world, back + pauseMs - world.now);
    else {
      const restMs = yield* advanceUntil(world, () => viewsAgree(pool), settings.settleMs, 100);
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

function rowOf(nodes: number, stop: Stop, batch: number, outcomes: readonly Outcome[]) {
  const average = (of: (outcome: Outcome) => number) => mean(outcomes.map(of))!;
  const perNode = (of: (outcome: Outcome) => number) => average(of) / nodes;
  const agreed = outcomes.flatMap(({ agreedMs }) => agreedMs ?? []);
  const batchMs = outcomes.flatMap((outcome) => outcome.batchMs);
  const events = perNode((o) => o.falseDeaths + o.trueDeaths + o.joins + o.leaves + o.suspicions);
  return {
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
  };
}

function explain(report: Report, nodes: number): void {
  const transmissions = retransmitLimit(lanConfig.retransmitMult, nodes);
  const missed = nodes * Math.exp(-transmissions);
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
