/**
 * A pool that is split in two while both sides write and delete keys, and is then healed. Measures the time until all
 * nodes have the same state, and checks that this is the state last written and that no deleted key has returned. `Swim`
 * determines the members, as on real nodes: each side loses the other and finds it again.
 */

import { Rng } from "@hearsay/core";
import { stateDefaults } from "@hearsay/features/state/protocol/config/config";
import { StatePool } from "@hearsay/sim/pools/state-pool";
import { stateHeapMb } from "@hearsay/sim/pools/state-warm";
import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { conclude, judge, type SplitOutcome, splitColumns, splitRow } from "./state-partition-output.ts";
import { type Differences, StateWrites } from "./state-writes.ts";

const longest = 24 * 3_600_000;

const declared = {
  nodes: setting.integer("members", 64, [4, 2000]),
  splitMs: setting.list("lengths of the split", "60000,600000", [1000, longest]),
  share: setting.share("the smaller side's part of the members", 0.5, [0.001, 0.5]),
  keys: setting.integer("keys in each node's map", 5, [1, 200]),
  sharedKeys: setting.integer("keys in the shared map", 100, [1, 10_000]),
  valueBytes: setting.integer("size of a value", 32, [16, 1000]),
  writes: setting.integer("writes and deletions during a split", 400, [2, 100_000]),
  repeat: setting.integer("runs of each", 3, [1, 1000]),
  syncIntervalMs: setting.duration(
    "between two exchanges that a node opens",
    stateDefaults.syncIntervalMs,
    [50, 60_000],
  ),
  streamThresholdBytes: setting.integer(
    "missing data above this size that fits no packet is fetched by a stream",
    stateDefaults.streamThresholdBytes,
    [1, 2 ** 24],
  ),
  loss: setting.share("share of packets lost", 0, [0, 0.5]),
  withinMs: setting.duration("the run fails if the nodes differ for longer than this after healing", 15_000, [
    100,
    longest,
  ]),
  healMs: setting.duration("longest wait for that", 120_000, [1000, longest]),
  watchMs: setting.duration("time after that in which no deleted key may return", 60_000, [0, longest]),
};

type Values = ValuesOf<typeof declared>;

export const statePartition = defineExperiment({
  name: "state-partition",
  summary:
    "Replicated state written on both sides of a split: until all have the same, and whether it is what was last written",
  settings: declared,
  heapMb: ({ nodes, keys, sharedKeys }) =>
    // `Swim` runs in addition, and half of the members are declared dead: at most as much memory again.
    2 * stateHeapMb(nodes, { keysPerNode: keys, sharedKeys }),
  run,
});

/** Time before the split: ms. */
const settleMs = 5000;
/** Interval at which the states are compared: ms. */
const askEveryMs = 100;

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const { repeat, splitMs: splits } = settings;
  const title = `${settings.nodes} members split in two while both sides write, then healed`;
  const { rows } = report.table("splits", title, splitColumns);
  const axes = [{ title: "seconds split", scale: "log" }, { title: "seconds" }] as const;
  const plot = report.plot("heal", "From healing until all have the same", ...axes);
  const cost = (splitMs: number) => splitMs + 60_000;
  const tracker = new Tracker(splits.reduce((sum, splitMs) => sum + cost(splitMs), 0) * repeat);
  for (const splitMs of splits) {
    const start = (i: number) => split(settings, splitMs, runSeed(report.seed, `state-partition ${splitMs} ${i}`));
    const doing = `split for ${splitMs / 1000} s`;
    const outcomes = yield* tracker.repeat(doing, repeat, start, splitMs + settings.watchMs, cost(splitMs));
    const splitS = splitMs / 1000;
    rows.push(splitRow(splitS, outcomes));
    for (const [i, outcome] of outcomes.entries()) {
      if (outcome.equalMs !== undefined) report.series(plot, "each run").points.push([splitS, outcome.equalMs / 1000]);
      judge(report, `split for ${splitS} s, run ${i + 1}`, outcome, settings.withinMs);
    }
  }
  conclude(report, rows, settings);
}

function* split(settings: Values, splitMs: number, seed: number): Steps<SplitOutcome> {
  const { nodes: size, keys, sharedKeys, valueBytes, loss, syncIntervalMs, streamThresholdBytes } = settings;
  const contents = { keysPerNode: keys, sharedKeys, valueBytes };
  const config = { syncIntervalMs, streamThresholdBytes };
  const pool = yield* StatePool.create({ seed, nodes: size, network: { loss }, config, contents, swim: {} });
  const { world, nodes } = pool;
  const rng = new Rng(seed).fork("split");
  const writes = new StateWrites(pool, contents, rng.fork("writes"));
  // The smaller side consists of the first nodes.
  const few = Math.max(1, Math.round(size * settings.share));
  yield* advance(world, settleMs);
  world.partition(nodes.slice(0, few), nodes.slice(few));

  // Writes are at least a few ms apart, so that the last write is unambiguous.
  const start = world.now;
  const times = Array.from({ length: settings.writes }, () => rng.float() * splitMs).sort((a, b) => a - b);
  for (const [i, time] of times.entries()) {
    yield* advance(world, Math.max(2, start + time - world.now));
    if (i % 2 === 0) writes.act(rng.below(few), 0);
    else writes.act(few + rng.below(size - few), 1);
  }
  yield* advance(world, Math.max(2, start + splitMs - world.now));

  const across = 2 * few * (size - few);
  const givenUp = nodes.reduce((sum, { machine }) => sum + size - machine.swim!.aliveCount, 0) / across;
  const differed = !pool.isEqual();
  const before = pool.sent().bytes;
  const healed = yield* heal(pool, settings.healMs);
  const kibPerNode = (pool.sent().bytes - before) / 1024 / size;
  const found = yield* compare(writes, size);
  yield* advance(world, settings.watchMs);
  const later = yield* compare(writes, size);
  return { ...healed, givenUp, differed, counts: writes.counts, kibPerNode, found, later };
}

function* heal(pool: StatePool, limitMs: number): Steps<Pick<SplitOutcome, "equalMs" | "membersMs">> {
  const { world, nodes } = pool;
  const start = world.now;
  let membersMs: number | undefined;
  const isDone = () => {
    if (membersMs === undefined && nodes.every(({ machine }) => machine.swim!.aliveCount === nodes.length)) {
      membersMs = world.now - start;
    }
    return pool.isEqual();
  };
  world.heal();
  const equalMs = yield* advanceUntil(world, isDone, limitMs, askEveryMs);
  return { equalMs, membersMs };
}

function* compare(writes: StateWrites, nodes: number): Steps<Differences> {
  const found: Differences = { wrong: 0, missing: 0, resurrected: 0 };
  for (let i = 0; i < nodes; i++) {
    writes.compare(i, found);
    yield 0;
  }
  return found;
}
