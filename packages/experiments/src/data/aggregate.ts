/**
 * Aggregates by gossip: the errors of all members' estimates in each round. It runs without faults, with packet loss, and
 * with packet loss, replaced members and growing values over several epochs. Errors are measured against the epoch's
 * inputs, which is all that an estimate can know, and against the current values, which matter to a program.
 */

import { advance, advanceUntil, type Progress, type Steps } from "@hearsay/sim/report/experiment";
import type { Report } from "@hearsay/sim/report/report";
import { defineExperiment, runSeed, setting, type ValuesOf } from "../tools/read-settings.ts";
import { Tracker } from "../tools/tracker.ts";
import { AggregateOutput, type Condition, type Course, goodError } from "./aggregate-output.ts";
import { AggregatePool } from "./aggregate-pool.ts";
import { errorsOf, sampleOf } from "./aggregate-sample.ts";

const declared = {
  nodes: setting.integer("members", 1000, [10, 20_000]),
  roundMs: setting.duration("from one exchange to a member's next", 1000, [100, 60_000]),
  epochRounds: setting.integer("length of an epoch in rounds", 50, [10, 1000]),
  epochs: setting.integer("epochs with loss and churn", 4, [2, 100]),
  loss: setting.share("packets lost, where some are", 0.1, [0, 0.5]),
  churn: setting.share("members replaced in each epoch, where some are", 0.01, [0, 0.5]),
  detectMs: setting.duration("from a member's end until the others know", 10_000, [0, 600_000]),
  drift: setting.share("by how much values grow in a minute, where there is churn", 0.05, [0, 1]),
  buckets: setting.integer("buckets of each member's quantile sketch", 96, [8, 96]),
  extrema: setting.integer("numbers drawn for the rough count", 32, [8, 64]),
};

type Values = ValuesOf<typeof declared>;

export const aggregate = defineExperiment({
  name: "aggregate",
  summary: "how far count, mean, sum and quantiles are off, round by round: in quiet, with loss, with loss and churn",
  settings: declared,
  run,
});

function conditionsOf(settings: Values): Condition[] {
  const { loss, churn, drift, epochs } = settings;
  const percent = (share: number) => `${Number((100 * share).toFixed(2))} %`;
  return [
    { name: "quiet", loss: 0, churn: 0, drift: 0, epochs: 1 },
    { name: `${percent(loss)} loss`, loss, churn: 0, drift: 0, epochs: 1 },
    { name: `${percent(loss)} loss, ${percent(churn)} churn`, loss, churn, drift, epochs },
  ];
}

function* run(report: Report, settings: Values): Generator<Progress, void, void> {
  const conditions = conditionsOf(settings);
  const output = new AggregateOutput(report, settings, conditions);
  const tracker = new Tracker(conditions.reduce((sum, { epochs }) => sum + epochs, 0));
  for (const condition of conditions) {
    const { name, epochs } = condition;
    const course: Course = { condition, samples: [], served: [], replaced: new Map(), bytesPerNodeRound: 0 };
    const steps = measure(settings, course, runSeed(report.seed, `aggregate ${name}`), output);
    const lengthMs = epochs * settings.epochRounds * settings.roundMs;
    yield* tracker.follow(`${settings.nodes} members, ${name}`, steps, lengthMs, epochs);
    output.close(course);
  }
  output.conclude();
}

/**
 * Time of the measurement within a round, as a share: shortly before its end, so that an epoch's last round is measured
 * too.
 */
const lookAt = 0.95;

function* measure(settings: Values, course: Course, seed: number, output: AggregateOutput): Steps {
  const { condition } = course;
  const { roundMs, epochRounds } = settings;
  const pool = poolOf(settings, condition, seed);
  const { world } = pool;
  yield* advanceUntil(world, () => pool.presents().length > 0, 20 * roundMs, roundMs / 50);
  const rounds = epochRounds * condition.epochs;
  const before = pool.bytes;
  yield* advance(world, lookAt * roundMs);
  for (let round = 1; round <= rounds; round++) {
    look(pool, course, roundMs, output);
    if (round === rounds) break;
    yield* replacing(pool, course, roundMs, Math.floor(((round + 1) / epochRounds) * condition.churn * pool.size));
  }
  course.bytesPerNodeRound = (pool.bytes - before) / pool.size / rounds;
}

function poolOf(settings: Values, { loss, drift }: Condition, seed: number): AggregatePool {
  return new AggregatePool({
    seed,
    nodes: settings.nodes,
    loss,
    detectMs: settings.detectMs,
    driftPerMinute: drift,
    settings: {
      roundMs: settings.roundMs,
      epochRounds: settings.epochRounds,
      maxBuckets: settings.buckets,
      extrema: settings.extrema,
    },
  });
}

/** Runs one round. At its end, `until` members have been replaced in total. */
function* replacing(pool: AggregatePool, course: Course, roundMs: number, until: number): Steps {
  const count = until - pool.replaced;
  for (let i = 0; i < count; i++) {
    yield* advance(pool.world, roundMs / (count + 1));
    pool.replaceOne();
  }
  yield* advance(pool.world, roundMs / (Math.max(0, count) + 1));
  const epoch = course.samples.at(-1)?.epoch ?? 0;
  course.replaced.set(epoch, (course.replaced.get(epoch) ?? 0) + Math.max(0, count));
}

function look(pool: AggregatePool, course: Course, roundMs: number, output: AggregateOutput): void {
  const sample = sampleOf(pool, roundMs);
  if (sample === undefined) return;
  course.samples.push(sample);
  const good = pool.estimates().filter((x) => Math.max(x.meanError, x.countError) < goodError);
  const { mean } = errorsOf(good, pool.values());
  const ageMs = good.reduce((most, x) => Math.max(most, x.ageMs), 0);
  course.served.push({ without: pool.size - good.length, ...mean, ageMs });
  output.add(course);
}
