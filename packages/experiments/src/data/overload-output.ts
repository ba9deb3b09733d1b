/** Tables and plots of the `overload` experiment: one row for each variant, and values over time. */

import type { Plot, Report, Table } from "@hearsay/sim/report/report";
import { duration, figure } from "../tools/phrases.ts";
import { mean, worst } from "../tools/quantile.ts";
import type { Staleness } from "./overload-pool.ts";

export interface OverloadSample extends Staleness {
  readonly atMs: number;
  /** 0 before the overload, 1 during it, 2 after it. */
  readonly phase: number;
  /** Executed writes since the start, over all members. */
  readonly versions: number;
  /** Keys that flow control is holding back, over all members. */
  readonly held: number;
}

interface OverloadTerms {
  /** Names of the variants, in the order of measurement. */
  readonly variants: readonly string[];
  readonly nodes: number;
  /** Writes per second and member: the most that packets can carry, and the normal rate. */
  readonly capacity: number;
  readonly normal: number;
  readonly factor: number;
  /** Length of each phase: ms. */
  readonly phases: readonly [normal: number, overload: number, after: number];
}

/** Interval between two rows in the table over time: ms. */
const rowEveryMs = 5000;
/** The overload is over when the mean staleness is at most this multiple of its value before. */
const overFactor = 1.5;

export class OverloadOutput {
  readonly #report: Report;
  readonly #terms: OverloadTerms;
  readonly #summary: Table;
  readonly #course: Table;
  readonly #max: Plot;
  readonly #mean: Plot;
  readonly #keys: Plot;
  #name = "";
  #hasFlow = false;
  #variant = -1;
  #samples: OverloadSample[] = [];

  constructor(report: Report, terms: OverloadTerms) {
    this.#report = report;
    this.#terms = terms;
    this.#summary = report.table("overload", `Staleness of replicas under overload, ${terms.nodes} members`, [
      { key: "variant", title: "order of deltas" },
      { key: "beforeMeanS", title: "mean staleness before, s", digits: 1 },
      { key: "peakMeanS", title: "mean staleness, peak, s", digits: 1 },
      { key: "peakMaxS", title: "max staleness, peak, s", digits: 1 },
      { key: "peakKeys", title: "stale keys, peak" },
      { key: "endMeanS", title: "mean staleness, end, s", digits: 1 },
      { key: "overS", title: "recovery, s" },
      { key: "askedMeanS", title: "mean delay from call, peak, s", digits: 1 },
      { key: "askedMaxS", title: "max delay from call, peak, s", digits: 1 },
      { key: "made", title: "writes/s per member, overload", digits: 2 },
      { key: "peakHeld", title: "queued keys per member, peak", digits: 1 },
    ]);
    this.#course = report.table("course", "Staleness over time", [
      { key: "atS", title: "time, s" },
      ...terms.variants.flatMap((name, i) => [
        { key: `meanS${i}`, title: `${name}: mean, s`, digits: 1 },
        { key: `maxS${i}`, title: "max, s", digits: 1 },
        { key: `keys${i}`, title: "stale keys" },
      ]),
    ]);
    const seconds = { title: "seconds" };
    this.#max = report.plot("max-staleness", "Staleness of the copy that is furthest behind", seconds, seconds);
    this.#mean = report.plot("mean-staleness", "Mean staleness of all copies", seconds, seconds);
    this.#keys = report.plot("stale-keys", "Stale keys, over all copies", seconds, { title: "keys" });
    this.#explain();
  }

  begin(name: string, hasFlow: boolean): void {
    this.#name = name;
    this.#hasFlow = hasFlow;
    this.#variant++;
    this.#samples = [];
  }

  add(sample: OverloadSample): void {
    this.#samples.push(sample);
    const atS = sample.atMs / 1000;
    const point = (plot: Plot, name: string, y: number) => this.#report.series(plot, name).points.push([atS, y]);
    point(this.#max, this.#name, sample.maxMs / 1000);
    point(this.#mean, this.#name, sample.meanMs / 1000);
    point(this.#keys, this.#name, sample.staleKeys);
    if (this.#hasFlow) {
      point(this.#max, `${this.#name}: since asked`, sample.askedMaxMs / 1000);
      point(this.#mean, `${this.#name}: since asked`, sample.askedMeanMs / 1000);
    }
    if (sample.atMs % rowEveryMs === 0) this.#row(sample);
  }

  /** Ends the current variant and adds its results. */
  end(): void {
    const of = (phase: number) => this.#samples.filter((sample) => sample.phase === phase);
    const peak = (value: (sample: OverloadSample) => number) => worst(this.#samples.map(value)) ?? 0;
    const before = meanBefore(of(0));
    const overload = of(1);
    const first = of(0).at(-1)!;
    const last = overload.at(-1)!;
    this.#summary.rows.push({
      variant: this.#name,
      beforeMeanS: before / 1000,
      peakMeanS: peak(({ meanMs }) => meanMs) / 1000,
      peakMaxS: peak(({ maxMs }) => maxMs) / 1000,
      peakKeys: peak(({ staleKeys }) => staleKeys),
      endMeanS: this.#samples.at(-1)!.meanMs / 1000,
      overS: overAfter(of(2), before, last.atMs),
      askedMeanS: peak(({ askedMeanMs }) => askedMeanMs) / 1000,
      askedMaxS: peak(({ askedMaxMs }) => askedMaxMs) / 1000,
      made: (1000 * (last.versions - first.versions)) / (last.atMs - first.atMs) / this.#terms.nodes,
      peakHeld: peak(({ held }) => held) / this.#terms.nodes,
    });
    for (const plot of [this.#max, this.#mean, this.#keys]) this.#mark(plot);
  }

  conclude(): void {
    this.#report.conclusions.push(
      ...this.#summary.rows.map(
        (row) =>
          `With the order "${row.variant}", the mean staleness is ${figure(row.beforeMeanS)} s before the overload, and peaks at ` +
          `${figure(row.peakMeanS)} s (${figure(row.askedMeanS)} s from the write call). The staleness takes ${duration([row], "overS", "s")} to recover.`,
      ),
    );
  }

  #row(sample: OverloadSample): void {
    const atS = sample.atMs / 1000;
    const { rows } = this.#course;
    const known = rows.findIndex((row) => row.atS === atS);
    const place = known < 0 ? rows.length : known;
    rows[place] = {
      ...(rows[place] ?? { atS }),
      [`meanS${this.#variant}`]: sample.meanMs / 1000,
      [`maxS${this.#variant}`]: sample.maxMs / 1000,
      [`keys${this.#variant}`]: sample.staleKeys,
    };
  }

  /** Marks the time of overload with a box, as high as the measured values. */
  #mark(plot: Plot): void {
    const { phases } = this.#terms;
    const points = plot.series.filter(({ kind }) => kind === "measured").flatMap((series) => series.points);
    const height = worst(points.map(([, y]) => y)) ?? 0;
    const from = phases[0] / 1000;
    const to = (phases[0] + phases[1]) / 1000;
    const box = this.#report.series(plot, "time of overload", "theory").points;
    box.length = 0;
    box.push([from, 0], [from, height], [to, height], [to, 0]);
  }

  #explain(): void {
    const { capacity, normal, factor, nodes } = this.#terms;
    const fixed = (value: number) => value.toFixed(2);
    this.#report.notes.push(
      "Capacity: a member takes part in two exchanges per round on average, and each brings it one packet of deltas. That allows " +
        `${fixed(capacity)} writes per second for each of ${nodes} members. The members write ${fixed(normal)}, and ` +
        `${fixed(normal * factor)} in overload, to random keys at random times.`,
      "Staleness of a replica (one member's copy of another member's keys): the age of the oldest write that it lacks. Stale " +
        "keys: keys that are outdated or missing in a replica. Only push-pull anti-entropy runs; gossip and streams are off.",
      `Recovery: the time from the end of the overload until the mean staleness is within ${overFactor} times its earlier value.`,
      "Flow control queues writes at the writer, and repeated writes of a queued key cost one write. Staleness omits queued " +
        "writes; the delay from the call includes them.",
    );
  }
}

/** Mean of the second half of the phase before the overload, when the pool has reached its steady state. */
function meanBefore(samples: readonly OverloadSample[]): number {
  return mean(samples.slice(Math.floor(samples.length / 2)).map(({ meanMs }) => meanMs)) ?? 0;
}

function overAfter(samples: readonly OverloadSample[], beforeMs: number, endMs: number): number | null {
  const over = samples.find(({ meanMs }) => meanMs <= overFactor * beforeMs);
  return over === undefined ? null : (over.atMs - endMs) / 1000;
}
