/** Results of the `lifeguard` experiment in the paper's terms: sums and quantiles over all runs of a configuration. */

import type { Report, Row, Table } from "@hearsay/sim/report/report";
import { figure } from "../tools/phrases.ts";
import { quantile, seconds } from "../tools/quantile.ts";
import { ascending } from "../tools/read-settings.ts";

/** Counts of one run. */
export class LifeguardTally {
  /** Deaths of healthy members in member lists: of all members, and of healthy members (FP and FP-). */
  events = 0;
  eventsAtHealthy = 0;
  /** Deaths that the member declared by its own suspicion timeout, not after a message of another member. */
  declared = 0;
  declaredAtHealthy = 0;
  /**
   * Threshold runs: time from the start of the slow phase until a healthy member listed a slow one as dead: ms, by
   * member.
   */
  readonly detected = new Map<number, number>();
  /** The same until all healthy members listed it as dead. */
  readonly disseminated: number[] = [];
  slow = 0;
  packets = 0;
  bytes = 0;

  falsePositive(atHealthy: boolean, declared: boolean): void {
    this.events++;
    if (atHealthy) this.eventsAtHealthy++;
    if (declared) this.declared++;
    if (declared && atHealthy) this.declaredAtHealthy++;
  }
}

interface Run {
  /** The configuration. */
  readonly name: string;
  readonly kind: "interval" | "threshold";
  readonly tally: LifeguardTally;
}

type Count = "events" | "eventsAtHealthy" | "declared" | "declaredAtHealthy" | "slow" | "packets" | "bytes";

const sum = (tallies: readonly LifeguardTally[], key: Count) => tallies.reduce((all, tally) => all + tally[key], 0);

export class LifeguardOutput {
  readonly #report: Report;
  readonly #names: readonly string[];
  readonly #runs: Run[] = [];
  readonly #falses: Table;
  readonly #latencies: Table;
  readonly #load: Table;
  readonly #concurrency: Table;
  readonly #plots;

  /** @param names the configurations; the first is the baseline for comparisons */
  constructor(report: Report, names: readonly string[]) {
    const ofFirst = `% of ${names[0]}`;
    this.#report = report;
    this.#names = names;
    const configuration = { key: "configuration", title: "configuration" };
    this.#falses = report.table("false-positives", "False positives, all Interval runs", [
      configuration,
      { key: "fp", title: "FP" },
      { key: "fpPercent", title: ofFirst, digits: 2 },
      { key: "fpHealthy", title: "FP-" },
      { key: "fpHealthyPercent", title: ofFirst, digits: 2 },
      { key: "declared", title: "suspicion timeouts" },
      { key: "declaredHealthy", title: "timeouts at healthy members" },
    ]);
    this.#latencies = report.table("latencies", "Detection and dissemination time of slow members, Threshold runs, s", [
      configuration,
      { key: "slow", title: "slow members" },
      { key: "detected", title: "detected" },
      { key: "detectMedianS", title: "detected: median", digits: 2 },
      { key: "detect99S", title: "99 %", digits: 2 },
      { key: "detect999S", title: "99.9 %", digits: 2 },
      { key: "knownMedianS", title: "known to all: median", digits: 2 },
      { key: "known99S", title: "99 %", digits: 2 },
      { key: "known999S", title: "99.9 %", digits: 2 },
    ]);
    this.#load = report.table("load", "Message load, all Interval runs", [
      configuration,
      { key: "packets", title: "packets" },
      { key: "packetsPercent", title: ofFirst, digits: 1 },
      { key: "mebibytes", title: "MiB", digits: 1 },
      { key: "bytesPercent", title: ofFirst, digits: 1 },
    ]);
    this.#concurrency = report.table("by-concurrency", "FP and FP- by the number of slow members", [
      { key: "slow", title: "C" },
      ...names.flatMap((name) => [
        { key: keyOf(name, "Fp"), title: `${name} FP` },
        { key: keyOf(name, "FpHealthy"), title: `${name} FP-` },
      ]),
    ]);
    this.#plots = [
      report.plot(
        "false-positives",
        "False positives (FP)",
        { title: "slow members" },
        { title: "events", scale: "log" },
      ),
      report.plot(
        "false-positives-healthy",
        "False positives at healthy members (FP-)",
        { title: "slow members" },
        { title: "events", scale: "log" },
      ),
    ] as const;
    report.notes.push(
      "FP counts death events about healthy members, once for each member that reports one. FP- counts only the events on healthy " +
        "members. A suspicion timeout is a death that a member declared itself, instead of hearing of it.",
      "Slow: for the time D, all C members hold their messages in both directions while their timers run. Latencies count from " +
        "the start of D, for the slow members that a healthy member declared dead.",
      "SWIM here has a fixed suspicion of alpha * log10 n periods, indirect probes, separate gossip packets, pings over TCP, " +
        "push/pull and settling. Load counts packets, and the bytes of packets and streams.",
      "phi: missing heartbeats start suspicions in place of failed probes, with SWIM's fixed suspicion or with all of Lifeguard. " +
        "Phi runs on whole nodes, so its load includes heartbeats and anti-entropy. The other configurations run the detector " +
        "alone.",
      "The logarithmic axis omits points at zero.",
    );
  }

  add(run: Run): void {
    this.#runs.push(run);
  }

  #tallies(name: string, kind: Run["kind"]): LifeguardTally[] {
    return this.#runs.filter((run) => run.name === name && run.kind === kind).map(({ tally }) => tally);
  }

  /** Updates tables and plots with the results up to now. */
  write(): void {
    for (const table of [this.#falses, this.#latencies, this.#load, this.#concurrency]) table.rows.length = 0;
    for (const plot of this.#plots) plot.series.length = 0;
    for (const name of this.#names) this.#writeWhole(name);
    for (const slow of ascending(this.#runs.map(({ tally }) => tally.slow))) this.#writeConcurrency(slow);
  }

  conclude(): void {
    const falses = this.#falses.rows.map(({ configuration, fp }) => `${fp} with ${configuration}`);
    const verdicts = this.#latencies.rows.map(
      ({ configuration, detected, slow, detectMedianS }) =>
        `${detected} of ${slow} with ${configuration}${detected === 0 ? "" : ` (${figure(detectMedianS)} s)`}`,
    );
    this.#report.conclusions.push(
      `False reports of a healthy member's death: ${falses.join("; ")}.`,
      `Slow members declared dead, and the median time: ${verdicts.join("; ")}.`,
    );
  }

  #writeWhole(configuration: string): void {
    const runs = this.#tallies(configuration, "interval");
    const base = this.#tallies(this.#names[0]!, "interval");
    const percentOf = (key: Count) => (sum(base, key) === 0 ? null : (100 * sum(runs, key)) / sum(base, key));
    if (runs.length > 0) {
      this.#falses.rows.push({
        configuration,
        fp: sum(runs, "events"),
        fpPercent: percentOf("events"),
        fpHealthy: sum(runs, "eventsAtHealthy"),
        fpHealthyPercent: percentOf("eventsAtHealthy"),
        declared: sum(runs, "declared"),
        declaredHealthy: sum(runs, "declaredAtHealthy"),
      });
      this.#load.rows.push({
        configuration,
        packets: sum(runs, "packets"),
        packetsPercent: percentOf("packets"),
        mebibytes: sum(runs, "bytes") / 2 ** 20,
        bytesPercent: percentOf("bytes"),
      });
    }
    const thresholds = this.#tallies(configuration, "threshold");
    if (thresholds.length === 0) return;
    const detected = thresholds.flatMap((tally) => [...tally.detected.values()]);
    const disseminated = thresholds.flatMap((tally) => tally.disseminated);
    this.#latencies.rows.push({
      configuration,
      slow: sum(thresholds, "slow"),
      detected: detected.length,
      detectMedianS: seconds(quantile(detected, 0.5)),
      detect99S: seconds(quantile(detected, 0.99)),
      detect999S: seconds(quantile(detected, 0.999)),
      knownMedianS: seconds(quantile(disseminated, 0.5)),
      known99S: seconds(quantile(disseminated, 0.99)),
      known999S: seconds(quantile(disseminated, 0.999)),
    });
  }

  #writeConcurrency(slow: number): void {
    const row: Record<string, number> = { slow };
    for (const name of this.#names) {
      const runs = this.#tallies(name, "interval").filter((tally) => tally.slow === slow);
      if (runs.length === 0) continue;
      const [events, atHealthy] = [sum(runs, "events"), sum(runs, "eventsAtHealthy")];
      row[keyOf(name, "Fp")] = events;
      row[keyOf(name, "FpHealthy")] = atHealthy;
      const [all, healthy] = this.#plots;
      if (events > 0) this.#report.series(all, name).points.push([slow, events]);
      if (atHealthy > 0) this.#report.series(healthy, name).points.push([slow, atHealthy]);
    }
    if (Object.keys(row).length > 1) this.#concurrency.rows.push(row as Row);
  }
}

/** "LHA-Probe", "Fp" -> "lhaProbeFp". */
function keyOf(name: string, what: string): string {
  return `${name.slice(0, 1).toLowerCase()}${name.slice(1).replaceAll(/[^A-Za-z]/g, "")}${what}`;
}
