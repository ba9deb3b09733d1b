/** Tables and plots of the `detect` experiment, filled row by row. */

import type { Column, Plot, Report, Row } from "@hearsay/sim/report/report";
import { duration, groups, range, shortfall, total } from "../tools/phrases.ts";
import { mean, median, seconds, worst } from "../tools/quantile.ts";
import type { Case, Measured, Quiet } from "./detect-measure.ts";
import type { Theory } from "./detect-theory.ts";
import { type Detector, detectorTitles } from "./detector-pool.ts";

const caseColumns: readonly Column[] = [
  { key: "detector", title: "detector" },
  { key: "nodes", title: "nodes" },
  { key: "lossPercent", title: "loss, %", digits: 1 },
  { key: "slow", title: "slow" },
];

type Failure = "lost machine" | "crashed process";

export class DetectOutput {
  readonly #report: Report;
  readonly #times;
  readonly #falses;
  readonly #plots: readonly FactorPlots[];
  readonly #quietMs: number;
  readonly #withTheory: boolean;
  readonly #failure: Failure;

  constructor(report: Report, cases: readonly Case[], quietMs: number, failure: Failure) {
    this.#failure = failure;
    this.#report = report;
    this.#quietMs = quietMs;
    this.#times = report.table("detect", "Detection time, s: median, worst and theory", timeColumns);
    this.#falses = report.table("false-positives", "False positives and traffic without crashes", falseColumns);
    // Two detectors are compared with each other, a single one with theory.
    this.#withTheory = cases.every(({ detector }) => detector === cases[0]?.detector);
    this.#plots = factorPlots(report, cases, failure);
    report.notes.push(...notes);
  }

  add(measuredCase: Case, measured: Measured, expected: Theory | undefined): void {
    const times = timesRow(measuredCase, measured, expected);
    const falses = this.#falsesRow(measuredCase, measured.quiet, expected);
    this.#times.rows.push(times);
    this.#falses.rows.push(falses);
    for (const plots of this.#plots) {
      if (!plots.shows(measuredCase)) continue;
      this.#drawTimes(plots.times, plots.at(measuredCase), measuredCase.detector, times);
      this.#drawFalses(plots.falses, plots.at(measuredCase), measuredCase.detector, falses);
    }
  }

  conclude(): void {
    const { rows } = this.#times;
    this.#report.conclusions.push(
      ...groups(rows, "detector").map(
        ([name, some]) =>
          `With ${name}, a ${this.#failure} takes ${duration(some, "everyoneS", "s")} to be known to all of ${range(some, "nodes")} nodes, ` +
          `at ${range(some, "lossPercent")} % loss (medians).`,
      ),
      ...shortfall(rows, "missed", "Failures that did not become known to all"),
      ...(this.#quietMs > 0 ? this.#quietConclusions() : []),
    );
  }

  #quietConclusions(): string[] {
    const byDetector = (summarise: typeof total | typeof range, key: string) =>
      groups(this.#falses.rows, "detector")
        .map(([name, some]) => `${summarise(some, key)} with ${name}`)
        .join(", ");
    return [
      `False suspicions, summed over all observers and runs: ${byDetector(total, "suspicions")}.`,
      `Healthy members declared dead, summed over all runs: ${byDetector(total, "declared")}.`,
      `Packets a second for each node: ${byDetector(range, "packetsPerS")}.`,
    ];
  }

  #falsesRow(measuredCase: Case, quiet: readonly Quiet[], expected: Theory | undefined): Row {
    const { nodes, slow } = measuredCase;
    const sum = (key: keyof Quiet) => quiet.reduce((all, window) => all + window[key], 0);
    const nodeSeconds = Math.max(1, (nodes * quiet.length * this.#quietMs) / 1000);
    const nodeHours = ((nodes - slow) * quiet.length * this.#quietMs) / 3_600_000;
    return {
      ...caseOf(measuredCase),
      nodeHours,
      failPercent: (100 * sum("probesFailed")) / Math.max(1, sum("probes")),
      failTheoryPercent: expected ? 100 * expected.failShare : null,
      suspicions: sum("suspicions"),
      declared: sum("declared"),
      declaredByWell: sum("declaredByWell"),
      perNodeHour: nodeHours > 0 ? sum("declared") / nodeHours : null,
      declaredSlow: sum("declaredSlow"),
      packetsPerS: sum("packets") / nodeSeconds,
      bytesPerS: sum("bytes") / nodeSeconds,
    };
  }

  #drawTimes(plot: Plot, x: number, detector: Detector, row: Row): void {
    for (const [key, name] of [
      ["suspect", "first suspicion"],
      ["dead", "first dead"],
      ["everyone", "everyone knows"],
    ] as const) {
      // With two detectors there are two curves for each: the first suspicion, and the time until all know.
      if (key === "dead" && !this.#withTheory) continue;
      const measured = row[`${key}S`];
      const title = this.#withTheory ? name : `${detectorTitles[detector]}, ${name}`;
      if (typeof measured === "number") this.#report.series(plot, title).points.push([x, measured]);
      const expected = row[`${key}TheoryS`];
      if (this.#withTheory && typeof expected === "number")
        this.#report.series(plot, `${name}, theory`, "theory").points.push([x, expected]);
    }
  }

  #drawFalses(plot: Plot, x: number, detector: Detector, row: Row): void {
    const { perNodeHour } = row;
    if (typeof perNodeHour === "number")
      this.#report.series(plot, detectorTitles[detector]).points.push([x, perNodeHour]);
  }
}

const timeColumns: readonly Column[] = [
  ...caseColumns,
  { key: "samples", title: "crashes" },
  { key: "missed", title: "not known to all" },
  { key: "suspectS", title: "first suspicion", digits: 2 },
  { key: "suspectMeanS", title: "mean", digits: 2 },
  { key: "suspectTheoryS", title: "theory", digits: 2 },
  { key: "deadS", title: "first declared dead", digits: 2 },
  { key: "deadWorstS", title: "worst", digits: 2 },
  { key: "deadTheoryS", title: "theory", digits: 2 },
  { key: "everyoneS", title: "all know", digits: 2 },
  { key: "everyoneWorstS", title: "worst", digits: 2 },
  { key: "everyoneTheoryS", title: "theory", digits: 2 },
];

const falseColumns: readonly Column[] = [
  ...caseColumns,
  { key: "nodeHours", title: "node-hours", digits: 2 },
  { key: "failPercent", title: "probes failed, %", digits: 3 },
  { key: "failTheoryPercent", title: "theory without TCP, %", digits: 3 },
  { key: "suspicions", title: "suspicion events" },
  { key: "declared", title: "healthy members declared dead" },
  { key: "declaredByWell", title: "false deaths by healthy members" },
  { key: "perNodeHour", title: "false deaths per node-hour", digits: 3 },
  { key: "declaredSlow", title: "slow members declared dead" },
  { key: "packetsPerS", title: "packets/s per node", digits: 1 },
  { key: "bytesPerS", title: "bytes/s per node" },
];

const notes = [
  "Both detectors run on the same nodes, with the same heartbeats, suspicion and gossip. Only the trigger of a suspicion " +
    "differs. The theory is for SWIM.",
  "Theory: the first suspicion takes T ln 2 + T (the wait for the first ping is exponential with mean T; the probe lasts T). " +
    "The first death adds the shortest suspicion, 4 max(1, log10 n) T. Gossip to all adds log_{1+r} n + ln n / r rounds, with r " +
    "= fan-out (1 - loss).",
  `SWIM's e/(e-1) = ${(Math.E / (Math.E - 1)).toFixed(2)} periods assume synchronised periods, and include the last probe. ` +
    "With unsynchronised members, the mean is two periods.",
  "Probes failed, theory: (1 - q^2)(1 - q^4)^3 with q = 1 - loss. The formula ignores pings over TCP; --no-stream-pings " +
    "measures that case.",
  "A suspicion event is one member starting to suspect another. A member counts as declared dead once per run. Healthy " +
    "members are never slow, and times are measured on them. Slow members appear in the largest pool with the lowest loss, and " +
    "are all slow for the whole run.",
];

function caseOf({ detector, nodes, loss, slow }: Case): Row {
  return { detector: detectorTitles[detector], nodes, lossPercent: loss * 100, slow };
}

function timesRow(measuredCase: Case, { samples, missed }: Measured, expected: Theory | undefined): Row {
  const suspect = samples.flatMap(({ suspectMs }) => suspectMs ?? []);
  const dead = samples.map(({ deadMs }) => deadMs);
  const everyone = samples.map(({ everyoneMs }) => everyoneMs);
  return {
    ...caseOf(measuredCase),
    samples: samples.length + missed,
    missed,
    suspectS: seconds(median(suspect)),
    suspectMeanS: seconds(mean(suspect)),
    suspectTheoryS: seconds(expected?.suspectMs ?? null),
    deadS: seconds(median(dead)),
    deadWorstS: seconds(worst(dead)),
    deadTheoryS: seconds(expected?.deadMs ?? null),
    everyoneS: seconds(median(everyone)),
    everyoneWorstS: seconds(worst(everyone)),
    everyoneTheoryS: seconds(expected?.everyoneMs ?? null),
  };
}

/** Plots over one factor, with the other two constant. */
interface FactorPlots {
  readonly times: Plot;
  readonly falses: Plot;
  shows(measuredCase: Case): boolean;
  at(measuredCase: Case): number;
}

type Factor = "nodes" | "loss" | "slow";

/**
 * Plots over size and loss show no slow members; plots over loss and slow members show the largest pool; the others show
 * the smallest loss.
 */
function factorPlots(report: Report, cases: readonly Case[], failure: Failure): FactorPlots[] {
  const values = (factor: Factor) => cases.map((one) => one[factor]);
  const held = {
    nodes: Math.max(...values("nodes")),
    loss: Math.min(...values("loss")),
    slow: Math.min(...values("slow")),
  };
  const texts = { nodes: `${held.nodes} nodes`, loss: `${percent(held.loss)} loss`, slow: `${held.slow} slow members` };
  const titles = { nodes: "nodes", loss: "loss, %", slow: "slow members" };
  const plotsOf = (factor: Factor, name: string): FactorPlots => {
    const others = (["nodes", "loss", "slow"] as const).filter((other) => other !== factor);
    const where = others.map((other) => texts[other]).join(", ");
    const x = { title: titles[factor], scale: factor === "nodes" ? "log" : "linear" } as const;
    return {
      times: report.plot(`detect-by-${name}`, `A ${failure}: ${where}`, x, { title: "seconds, median" }),
      falses: report.plot(`false-by-${name}`, `Healthy members declared dead: ${where}`, x, {
        title: "per node-hour",
      }),
      shows: (one) => others.every((other) => one[other] === held[other]),
      at: (one) => (factor === "loss" ? one.loss * 100 : one[factor]),
    };
  };
  return [plotsOf("nodes", "size"), plotsOf("loss", "loss"), plotsOf("slow", "slow")];
}

export function percent(share: number): string {
  return `${Number((share * 100).toPrecision(6))} %`;
}
