/**
 * A pool that is split in two for a given time and then healed: time until all members agree again. While the suspicions
 * of the other side are still running, healing takes almost no time. After that, both sides list each other as dead, and
 * must reunite by occasional attempts to reach lost members and by push/pulls.
 */

import { lanConfig, suspicionMinMs } from "@hearsay/core";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { memberlistPool } from "../tools/machines.ts";
import { duration, range, shortfall } from "../tools/phrases.ts";
import { sent, viewsAgree, watchPool } from "../tools/pool-watch.ts";
import { median, seconds, worst } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";

const longest = 24 * 3_600_000;

const declared = {
  nodes: setting.integer("members", 128, [4, 10_000]),
  splitMs: setting.list("lengths of the split", "5000,15000,30000,120000,300000", [100, longest]),
  shares: setting.list("the smaller side's part of the members", "0.5,0.1", [0.001, 0.5]),
  repeat: setting.integer("runs of each", 3, [1, 1000]),
  healMs: setting.duration("longest wait for agreement", 600_000, [1000, longest]),
  reconnectIntervalMs: setting.duration("interval between attempts to reach a lost member", 15_000, [0, 3_600_000]),
};

type Values = ValuesOf<typeof declared>;

export const partition = defineExperiment({
  name: "partition",
  summary: "a pool split for a given time, then healed: who is given up meanwhile, and the time until all agree again",
  settings: declared,
  run,
});

interface Outcome {
  /** Share of all pairs across the split in which a member lists the other as dead at the end of the split. */
  readonly givenUp: number;
  /**
   * Time until both sides have a member that lists one of the other side as alive again: ms; undefined if none was lost.
   */
  readonly contactMs: number | undefined;
  readonly agreedMs: number | undefined;
  /** Deaths of running members in member lists after the end of the split: errors during healing. */
  readonly lateDeaths: number;
  /** Traffic of each member from healing until agreement. */
  readonly kibPerNode: number;
}

const settleMs = 5000;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { nodes, shares, splitMs: splits, repeat } = settings;
  const table = report.table("partition", `${nodes} members split in two, then healed`, [
    { key: "sidePercent", title: "smaller side, %", digits: 1 },
    { key: "splitS", title: "split, s", digits: 1 },
    { key: "runs", title: "runs" },
    { key: "givenUpPercent", title: "declared dead, %", digits: 1 },
    { key: "contactS", title: "first contact, s", digits: 1 },
    { key: "agreedS", title: "converged after, s", digits: 1 },
    { key: "agreedWorstS", title: "worst, s", digits: 1 },
    { key: "disagreed", title: "runs not converged" },
    { key: "lateDeaths", title: "death events after healing" },
    { key: "kibPerNode", title: "KiB per node", digits: 1 },
  ]);
  const plot = report.plot(
    "partition",
    "From healing till all agree",
    { title: "seconds split", scale: "log" },
    { title: "seconds, median" },
  );
  explain(report, settings);

  const cost = (splitMs: number) => splitMs + 60_000;
  const tracker = new Tracker(splits.reduce((sum, splitMs) => sum + cost(splitMs), 0) * shares.length * repeat);
  for (const share of shares) {
    for (const splitMs of splits) {
      const name = `${share * 100} % split off`;
      const seed = (i: number) => runSeed(report.seed, `partition ${share} ${splitMs} ${i}`);
      const start = (i: number) => split(settings, share, splitMs, seed(i));
      const doing = `${name} for ${splitMs / 1000} s`;
      const row = rowOf(share, splitMs, yield* tracker.repeat(doing, repeat, start, cost(splitMs), cost(splitMs)));
      table.rows.push(row);
      if (row.agreedS !== null) report.series(plot, name).points.push([row.splitS, row.agreedS]);
    }
  }
  const { rows } = table;
  report.conclusions.push(
    `After a split of ${range(rows, "splitS")} s heals, the member lists take ${duration(rows, "agreedS", "s")} to converge (medians).`,
    ...shortfall(rows, "disagreed", "Runs that did not converge"),
    `At the end of the split, members listed ${range(rows, "givenUpPercent")} % of the other side as dead.`,
  );
}

function* split(settings: Values, share: number, splitMs: number, seed: number): Steps<Outcome> {
  const { nodes: count } = settings;
  const config = { reconnectIntervalMs: settings.reconnectIntervalMs };
  const pool = memberlistPool({ seed, nodes: count, config });
  const { world } = pool;
  yield* advance(world, settleMs);

  const few = Math.max(1, Math.round(count * share));
  const side = (index: number) => index < few;
  world.partition(pool.nodes.slice(0, few), pool.nodes.slice(few));
  yield* advance(world, splitMs);
  // All members run, so every member that is not listed as alive is listed as dead. Within a side this happens only by
  // mistake.
  const across = 2 * few * (count - few);
  const givenUp = pool.nodes.reduce((sum, { machine }) => sum + count - machine.aliveCount, 0) / across;

  let lateDeaths = 0;
  const contact: (number | undefined)[] = [undefined, undefined];
  const healedAt = world.now;
  watchPool(pool, {
    dead: () => lateDeaths++,
    joined(observer, subject, now) {
      if (side(observer.index) !== side(subject)) contact[side(observer.index) ? 0 : 1] ??= now - healedAt;
    },
  });
  const before = sent(pool.nodes);
  world.heal();
  const agreedMs = yield* advanceUntil(world, () => viewsAgree(pool), settings.healMs, 100);
  const [one, other] = contact;
  return {
    givenUp,
    contactMs: one === undefined || other === undefined ? undefined : Math.max(one, other),
    agreedMs,
    lateDeaths,
    kibPerNode: (sent(pool.nodes).bytes - before.bytes) / 1024 / count,
  };
}

function rowOf(share: number, splitMs: number, outcomes: readonly Outcome[]) {
  const agreed = outcomes.flatMap(({ agreedMs }) => agreedMs ?? []);
  return {
    sidePercent: share * 100,
    splitS: splitMs / 1000,
    runs: outcomes.length,
    givenUpPercent: 100 * median(outcomes.map(({ givenUp }) => givenUp))!,
    contactS: seconds(median(outcomes.flatMap(({ contactMs }) => contactMs ?? []))),
    agreedS: seconds(median(agreed)),
    agreedWorstS: seconds(worst(agreed)),
    disagreed: outcomes.length - agreed.length,
    lateDeaths: outcomes.reduce((sum, { lateDeaths }) => sum + lateDeaths, 0),
    kibPerNode: median(outcomes.map(({ kibPerNode }) => kibPerNode)),
  };
}

function explain(report: Report, settings: Values): void {
  const { nodes } = settings;
  const minS = suspicionMinMs(lanConfig.suspicionMult, nodes, lanConfig.probeIntervalMs) / 1000;
  report.notes.push(
    "Declared dead: the share of pairs across the partition in which one member lists the other as dead at its end. With " +
      `${nodes} members a suspicion lasts at least ${minS.toFixed(1)} s. The smaller side waits longer, because few members can ` +
      "confirm.",
    "First contact: the time until both sides have seen a lost member again. A pool retries each lost member about once in " +
      `${settings.reconnectIntervalMs / 1000} s, and keeps pinging members that are still alive or suspect.`,
    "Times are medians over the runs. Death events after healing are late gossip about the partition, or false positives, " +
      "summed over all runs.",
  );
}
