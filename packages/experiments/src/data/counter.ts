/**
 * Replicated counters to which all members add, under several kinds of faults: time from the last add until all members
 * have the exact total, the traffic, and whether the total is exact. Adds that a killed process had neither stored nor
 * sent are lost with it, and are reported separately.
 */

import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Column, Report, Row } from "@hearsay/sim/report/report";
import { duration, total } from "../tools/phrases.ts";
import { seconds } from "../tools/quantile.ts";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { CounterPool } from "./counter-pool.ts";

const declared = {
  nodes: setting.integer("members; all of them add", 50, [4, 2_000]),
  counters: setting.integer("different counters", 5, [1, 1_000]),
  addsPerSecond: setting.number("adds by each member", 2, [0.01, 1_000]),
  runMs: setting.duration("length of the phase with adds", 120_000, [20_000, 3_600_000]),
  loss: setting.share("packets lost, where some are", 0.1, [0, 0.5]),
  duplicates: setting.share("packets that come twice, where some are lost", 0.1, [0, 1]),
  kills: setting.integer("writers killed and started anew, where some are", 10, [1, 1_000]),
  downMs: setting.duration("from a writer's kill to its next start", 3_000, [0, 600_000]),
  gone: setting.integer("members that die for good, where some do", 2, [1, 100]),
  detectMs: setting.duration("from a kill until the others know", 10_000, [0, 600_000]),
  roundMs: setting.duration("interval between a member's sync requests", 1_000, [50, 60_000]),
  limitMs: setting.duration("longest wait for agreement", 120_000, [1_000, 3_600_000]),
};

type Values = ValuesOf<typeof declared>;

export const counter = defineExperiment({
  name: "counter",
  summary:
    "counters that all add to, with loss, a partition, killed writers and deaths for good: are they exact, and when",
  settings: declared,
  run,
});

/** One combination of faults. */
export interface Trouble {
  readonly name: string;
  readonly loss: boolean;
  readonly split: boolean;
  readonly kills: boolean;
  readonly disk: boolean;
  readonly gone: boolean;
}

const calm = { loss: false, split: false, kills: false, disk: false, gone: false };
const troubles: readonly Trouble[] = [
  { ...calm, name: "none" },
  { ...calm, name: "loss and doubles", loss: true },
  { ...calm, name: "a partition in halves", split: true },
  { ...calm, name: "killed writers, with a disk", kills: true, disk: true },
  { ...calm, name: "killed writers, no disk", kills: true },
  { ...calm, name: "deaths for good, collected", gone: true },
  { ...calm, name: "all of it, with a disk", loss: true, split: true, kills: true, disk: true, gone: true },
];

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { nodes } = settings;
  const { rows } = report.table(
    "counter",
    `${nodes} members, ${nodes * settings.addsPerSecond} adds per second in total`,
    columns,
  );
  const axes = [{ title: "seconds" }, { title: "share of the total" }] as const;
  const plot = report.plot("behind", "Counts missing at the member that has received least", ...axes);
  report.notes.push(
    "Exact: on every living member, each counter equals the sum of all adds except the lost ones. Lost: acknowledged by a " +
      "process that was killed before it had sent or stored the add. With a disk, a process stores each add before acknowledging " +
      "it, so only members that never return can lose adds.",
    `Each add changes one of ${settings.counters} counters by -200 to 799. The partition separates even and odd members ` +
      "for a quarter of the run. Permanent failures happen during the partition, if there is one, and are known after " +
      `${settings.detectMs / 1000} s.`,
    `Converged: the time from the last add, at ${settings.runMs / 1000} s, until all living members agree. A member asks ` +
      `two others every ${settings.roundMs / 1000} s. Process records: one for each process that has ever added. Each ` +
      "member compacts the records of failed members independently. File: the size of the saved state.",
  );
  const tracker = new Tracker(troubles.length);
  for (const trouble of troubles) {
    const doing = `${nodes} members, trouble: ${trouble.name}`;
    const draw = (pool: CounterPool) =>
      report.series(plot, trouble.name).points.push([pool.world.now / 1000, behind(pool)]);
    const steps = measure(settings, trouble, runSeed(report.seed, `counter ${trouble.name}`), draw);
    rows.push(yield* tracker.follow(doing, steps, settings.runMs + restMs));
  }
  const exact = rows.filter((row) => row.exact === "yes");
  report.conclusions.push(
    `Apart from adds lost in crashes (${total(rows, "lost")} of ${total(rows, "adds")}), the counters end exact in ${exact.length} of ${rows.length} runs.`,
    `After the last add, the members take ${duration(rows, "agreedS", "s")} to agree.`,
  );
}

/** The difference between the correct total and the lowest total of any member, as a share of the former. */
function behind(pool: CounterPool): number {
  const totals = pool.totals();
  let least = totals[0] ?? 0n;
  for (const each of totals) if (each < least) least = each;
  return pool.added === 0n ? 0 : Number(pool.added - least) / Number(pool.added);
}

const columns: Column[] = [
  { key: "trouble", title: "faults" },
  { key: "adds", title: "adds" },
  { key: "exact", title: "exact" },
  { key: "lost", title: "adds lost in crashes" },
  { key: "agreedS", title: "converged after, s", digits: 2 },
  { key: "busyBytes", title: "bytes/s per member, busy" },
  { key: "restBytes", title: "bytes/s at rest" },
  { key: "lives", title: "process records" },
  { key: "folded", title: "compacted" },
  { key: "tableBytes", title: "table, bytes" },
];

/** Start and end of the partition, as shares of the run. */
const splitFrom = 0.25;
const splitTo = 0.5;
/** Time at which members end without a restart, as a share of the run: during the partition. */
const goneAt = 0.4;
/** Time within which each member compacts the records of a dead member, after its death is known: ms. */
const collectMs = 5_000;
/** Length of the measurement at rest: ms. */
const restMs = 30_000;
/** Interval of the plotted points: ms. */
const drawMs = 1_000;

function* measure(settings: Values, trouble: Trouble, seed: number, draw: (pool: CounterPool) => void): Steps<Row> {
  const pool = poolOf(settings, trouble, seed);
  const { world } = pool;
  const { nodes, runMs } = settings;
  plan(pool, settings, trouble);
  for (let at = 0; at < runMs; at += drawMs) {
    yield* advance(world, Math.min(drawMs, runMs - at));
    draw(pool);
  }
  const busyBytes = pool.bytes / nodes / (runMs / 1000);
  const agreedMs = yield* advanceUntil(world, () => pool.agreed(), settings.limitMs, 50);
  draw(pool);
  const before = pool.bytes;
  yield* advance(world, restMs);
  const { kept, compacted } = pool.generations();
  const { adds, exact, agreed, lost } = pool.verdict();
  return {
    trouble: trouble.name,
    adds,
    exact: exact ? "yes" : agreed ? "NO" : "NO, members differ",
    lost,
    agreedS: seconds(agreedMs ?? null),
    busyBytes,
    restBytes: (pool.bytes - before) / pool.living.length / (restMs / 1000),
    lives: kept,
    folded: compacted,
    tableBytes: pool.tableBytes(),
  };
}

function poolOf(settings: Values, { loss, disk }: Trouble, seed: number): CounterPool {
  return new CounterPool({
    seed,
    nodes: settings.nodes,
    counters: settings.counters,
    loss: loss ? settings.loss : 0,
    duplicates: loss ? settings.duplicates : 0,
    detectMs: settings.detectMs,
    disk,
    settings: { roundMs: settings.roundMs },
  });
}

/** Schedules all adds and faults. */
function plan(pool: CounterPool, settings: Values, { split, kills, gone }: Trouble): void {
  const { world } = pool;
  const { runMs } = settings;
  planAdds(pool, settings);
  if (split) {
    world.at(splitFrom * runMs, () => pool.split());
    world.at(splitTo * runMs, () => world.heal());
  }
  if (kills) planKills(pool, settings);
  if (!gone) return;
  // Take members from the end of the list; those that are killed and restarted are at its beginning.
  for (let i = 1; i <= Math.min(settings.gone, settings.nodes - 2); i++) {
    const index = settings.nodes - i;
    world.at(goneAt * runMs, () => pool.kill(index));
    world.at(goneAt * runMs + settings.detectMs, () => pool.giveUp(index, collectMs));
  }
}

function planAdds(pool: CounterPool, settings: Values): void {
  const { nodes, runMs } = settings;
  const everyMs = 1000 / settings.addsPerSecond;
  for (let index = 0; index < nodes; index++) {
    const addOne = (at: number): void => {
      if (at > runMs) return;
      pool.world.at(at, () => {
        pool.add(index);
        addOne(at + everyMs);
      });
    };
    addOne((everyMs * (index + 0.5)) / nodes);
  }
}

function planKills(pool: CounterPool, settings: Values): void {
  const { world } = pool;
  const { kills } = settings;
  const others = Math.max(1, settings.nodes - settings.gone - 1);
  for (let i = 0; i < kills; i++) {
    const at = ((i + 0.5) / kills) * 0.9 * settings.runMs;
    world.at(at, () => pool.kill(i % others));
    world.at(at + settings.downMs, () => pool.restart(i % others));
  }
}
