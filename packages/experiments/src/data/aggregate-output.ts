/** Tables and plots of the `aggregate` experiment, filled during the run. */

import type { Column, Plot, Report, Table } from "@hearsay/sim/report/report";
import { figure } from "../tools/phrases.ts";
import type { Sample } from "./aggregate-sample.ts";

/** One condition of the experiment, such as packet loss or churn. */
export interface Condition {
  readonly name: string;
  readonly loss: number;
  readonly churn: number;
  readonly drift: number;
  readonly epochs: number;
}

/**
 * Estimates that programs would get, compared with the current values. Members whose estimate states a large error are ignored.
 */
interface Served {
  /** Members without such an estimate. */
  readonly without: number;
  readonly worst: number;
  readonly typical: number;
  /** Age of the oldest estimate in use: ms. */
  readonly ageMs: number;
}

export interface Course {
  readonly condition: Condition;
  readonly samples: Sample[];
  readonly served: Served[];
  /** Number of members replaced, by epoch. */
  readonly replaced: Map<number, number>;
  bytesPerNodeRound: number;
}

/** Largest stated error with which a program should use an estimate. */
export const goodError = 0.05;

/** Rounds between two rows in the table of rounds. */
const rowEvery = 5;
const tiny = { style: "exponent", digits: 1 } as const;

type Values = Readonly<Record<"nodes" | "roundMs" | "epochRounds" | "drift" | "detectMs", number>>;

export class AggregateOutput {
  readonly #report: Report;
  readonly #epochRounds: number;
  readonly #goals: Table;
  readonly #courses: Table;
  readonly #epochs: Table;
  readonly #mean: Plot;
  readonly #count: Plot;
  readonly #long: Plot;
  #startedAt = 0;

  constructor(report: Report, settings: Values, conditions: readonly Condition[]) {
    this.#report = report;
    this.#epochRounds = settings.epochRounds;
    const { nodes } = settings;
    this.#goals = report.table(
      "goals",
      `${nodes} members: rounds until all estimates are within 1 % and 1e-6`,
      goalColumns,
    );
    this.#courses = report.table("rounds", "Relative error by round of the first epoch", courseColumns);
    this.#epochs = report.table(
      "epochs",
      `Relative errors of consecutive epochs, ${conditions.at(-1)!.name}`,
      epochColumns,
    );
    const log = { title: "error, share of the truth", scale: "log" } as const;
    this.#mean = report.plot("mean", `The worst of ${nodes} members: mean`, { title: "rounds" }, log);
    this.#count = report.plot("count", `The worst of ${nodes} members: count`, { title: "rounds" }, log);
    this.#long = report.plot("long", `The mean over epochs: ${conditions.at(-1)!.name}`, { title: "seconds" }, log);
    this.#explain(settings);
  }

  /** Adds the latest sample of a course. */
  add(course: Course): void {
    const sample = course.samples.at(-1)!;
    const { condition } = course;
    const first = course.samples[0]!;
    if (course.samples.length === 1) this.#startedAt = sample.at;
    const round = Math.round(sample.round);
    if (sample.epoch === first.epoch) {
      this.#report.series(this.#mean, condition.name).points.push([round, sample.mean.worst]);
      this.#report.series(this.#count, condition.name).points.push([round, sample.count.worst]);
      if (round % rowEvery === 0) this.#courses.rows.push(courseRow(condition, round, sample));
    }
    if (condition.epochs > 1) this.#addLong(course, sample);
    if (round >= this.#epochRounds && condition.epochs > 1) this.#addEpoch(course, sample);
  }

  /** Adds the results of a finished course. */
  close(course: Course): void {
    const first = course.samples.filter(({ epoch }) => epoch === course.samples[0]?.epoch);
    const within = (of: (sample: Sample) => number, limit: number) => {
      // The error must stay below the limit from then on.
      const after = first.findLastIndex((sample) => !(of(sample) < limit)) + 1;
      return after < first.length ? Math.round(first[after]!.round) : null;
    };
    const last = first.at(-1);
    this.#goals.rows.push({
      condition: course.condition.name,
      mean1: within(({ mean }) => mean.worst, 0.01),
      count1: within(({ count }) => count.worst, 0.01),
      sum1: within(({ sum }) => sum.worst, 0.01),
      mean6: within(({ mean }) => mean.worst, 1e-6),
      count6: within(({ count }) => count.worst, 1e-6),
      sum6: within(({ sum }) => sum.worst, 1e-6),
      mass: last ? Math.abs(last.mass) : null,
      bytes: course.bytesPerNodeRound,
    });
  }

  conclude(): void {
    for (const { condition, mean1, bytes } of this.#goals.rows) {
      const outcome =
        mean1 === null
          ? "Some members' means are still off by 1 % or more at the end of the first epoch"
          : `All members have the mean within 1 % after ${mean1} rounds`;
      this.#report.conclusions.push(`${outcome}, at ${figure(bytes)} bytes per member and round (${condition}).`);
    }
  }

  #addLong({ served }: Course, sample: Sample): void {
    const at = (sample.at - this.#startedAt) / 1000;
    const add = (name: string, value: number) => this.#report.series(this.#long, name).points.push([at, value]);
    add("epoch under way, worst", sample.mean.worst);
    const { without, worst, typical } = served.at(-1)!;
    if (without > sample.members / 2) return;
    add("served, against the present, worst", worst);
    add("served, against the present, typical", typical);
  }

  #addEpoch({ samples, served, replaced }: Course, sample: Sample): void {
    // Estimates served during this epoch.
    const from = samples.findIndex(({ epoch }) => epoch === sample.epoch);
    const during = served.slice(from);
    this.#epochs.rows.push({
      epoch: sample.epoch,
      members: sample.members,
      replaced: replaced.get(sample.epoch) ?? 0,
      meanTypical: sample.mean.typical,
      mean: sample.mean.worst,
      count: sample.count.worst,
      sum: sample.sum.worst,
      p50: sample.p50.worst,
      p99: sample.p99.worst,
      stated: Math.max(sample.statedMean, sample.statedCount),
      mass: Math.abs(sample.mass),
      served: during.reduce((most, x) => Math.max(most, x.worst), 0),
      ageS: during.reduce((most, x) => Math.max(most, x.ageMs), 0) / 1000,
      without: during.at(-1)!.without,
    });
  }

  #explain(settings: Values): void {
    const drift = Number((100 * settings.drift).toFixed(2));
    this.#report.notes.push(
      `A round takes ${settings.roundMs / 1000} s, and each member starts one exchange per round. Values are log-normal: the 99th ` +
        'percentile is ten times the median. Errors are relative to the true value. "Worst" is the largest error of any member, ' +
        '"typical" the root mean square.',
      "Until the count is exact, a quantile can be off by a rank. In a small pool, the 99th percentile then has a large error, " +
        "because the largest values are far apart.",
      "The true value of an epoch includes members that have crashed since it began. Drift: the difference between that value and " +
        "the average of all estimates. Lost exchanges and crashed members cause it.",
      `Churn is the share of members that crash and are replaced in each epoch of ${this.#epochRounds} rounds. The others learn ` +
        `of a crash after ${settings.detectMs / 1000} s. New members wait for the next epoch. All values grow by ${drift} % ` +
        "per minute.",
      "Reading: the result that a program gets. It comes from the current epoch once the estimated error is below 1 %, or else " +
        `from the last epoch if that error is below ${100 * goodError} %. It is compared with the current values, so its error is ` +
        "mostly its age. New members have no reading until their first epoch.",
    );
  }
}

const goalColumns: Column[] = [
  { key: "condition", title: "faults" },
  { key: "mean1", title: "mean within 1 %, rounds" },
  { key: "count1", title: "count within 1 %" },
  { key: "sum1", title: "sum within 1 %" },
  { key: "mean6", title: "mean within 1e-6" },
  { key: "count6", title: "count within 1e-6" },
  { key: "sum6", title: "sum within 1e-6" },
  { key: "mass", title: "drift of the sum", ...tiny },
  { key: "bytes", title: "bytes per member and round" },
];

const courseColumns: Column[] = [
  { key: "condition", title: "faults" },
  { key: "round", title: "round" },
  { key: "members", title: "members" },
  { key: "meanTypical", title: "mean, typical", ...tiny },
  { key: "mean", title: "mean, worst", ...tiny },
  { key: "statedMean", title: "mean, estimated error", ...tiny },
  { key: "countTypical", title: "count, typical", ...tiny },
  { key: "count", title: "count, worst", ...tiny },
  { key: "statedCount", title: "count, estimated error", ...tiny },
  { key: "sum", title: "sum, worst", ...tiny },
  { key: "p50", title: "median, worst", ...tiny },
  { key: "p99", title: "99th percentile, worst", ...tiny },
];

const epochColumns: Column[] = [
  { key: "epoch", title: "epoch" },
  { key: "members", title: "final members" },
  { key: "replaced", title: "replaced" },
  { key: "meanTypical", title: "mean, typical", ...tiny },
  { key: "mean", title: "mean, worst", ...tiny },
  { key: "count", title: "count, worst", ...tiny },
  { key: "sum", title: "sum, worst", ...tiny },
  { key: "p50", title: "median, worst", ...tiny },
  { key: "p99", title: "99th percentile, worst", ...tiny },
  { key: "stated", title: "estimated error, max", ...tiny },
  { key: "mass", title: "drift of the sum", ...tiny },
  { key: "served", title: "error of the reading, worst", ...tiny },
  { key: "ageS", title: "oldest reading, s", digits: 1 },
  { key: "without", title: "members without a reading" },
];

function courseRow({ name }: Condition, round: number, sample: Sample) {
  const { members, mean, count, sum, p50, p99, statedMean, statedCount } = sample;
  return {
    condition: name,
    round,
    members,
    meanTypical: mean.typical,
    mean: mean.worst,
    statedMean,
    countTypical: count.typical,
    count: count.worst,
    statedCount,
    sum: sum.worst,
    p50: p50.worst,
    p99: p99.worst,
  };
}
