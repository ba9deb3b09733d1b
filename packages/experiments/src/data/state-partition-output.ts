/** Table, explanations and failures of the `state-partition` experiment. */

import type { Column, Report, Row } from "@hearsay/sim/report/report";
import { duration, range, shortfall, total } from "../tools/phrases.ts";
import { median, seconds, worst } from "../tools/quantile.ts";
import type { Differences, WriteCounts } from "./state-writes.ts";

export interface SplitOutcome {
  /** Time from healing until all hashes are equal: ms; undefined if the limit was reached. */
  readonly equalMs: number | undefined;
  /** Time until all nodes listed all others as alive: ms; undefined if that was later than `equalMs`. */
  readonly membersMs: number | undefined;
  /** Share of all pairs across the split in which a member lists the other as dead at the end of the split. */
  readonly givenUp: number;
  /** Whether the two sides had different states at all. */
  readonly differed: boolean;
  readonly counts: WriteCounts;
  /** Traffic of each state from healing until all were equal. */
  readonly kibPerNode: number;
  /** Differences from the expected state, directly after that and a while later. */
  readonly found: Differences;
  readonly later: Differences;
}

type Values = Readonly<Record<"nodes" | "withinMs" | "watchMs", number>>;

export const splitColumns: readonly Column[] = [
  { key: "splitS", title: "split, s" },
  { key: "runs", title: "runs" },
  { key: "writes", title: "writes" },
  { key: "deletions", title: "deletions" },
  { key: "contested", title: "keys changed on both sides" },
  { key: "givenUpPercent", title: "declared dead, %", digits: 1 },
  { key: "membersS", title: "members merged, s", digits: 1 },
  { key: "equalS", title: "data converged, s", digits: 1 },
  { key: "equalWorstS", title: "converged, worst, s", digits: 1 },
  { key: "unequal", title: "runs not converged" },
  { key: "wrong", title: "stale keys" },
  { key: "missing", title: "lost keys" },
  { key: "resurrected", title: "resurrected keys" },
  { key: "kibPerNode", title: "KiB per node", digits: 1 },
];

export function splitRow(splitS: number, outcomes: readonly SplitOutcome[]): Row {
  const equal = outcomes.flatMap(({ equalMs }) => equalMs ?? []);
  const sum = (countOf: (outcome: SplitOutcome) => number) =>
    outcomes.reduce((total, outcome) => total + countOf(outcome), 0);
  // The later comparison counts too, because a deleted key may return late.
  const both = (kind: keyof Differences) => sum(({ found, later }) => Math.max(found[kind], later[kind]));
  return {
    splitS,
    runs: outcomes.length,
    writes: sum(({ counts }) => counts.writes),
    deletions: sum(({ counts }) => counts.deletions),
    contested: sum(({ counts }) => counts.contested),
    givenUpPercent: 100 * median(outcomes.map(({ givenUp }) => givenUp))!,
    membersS: seconds(median(outcomes.flatMap(({ membersMs }) => membersMs ?? []))),
    equalS: seconds(median(equal)),
    equalWorstS: seconds(worst(equal)),
    unequal: outcomes.length - equal.length,
    wrong: both("wrong"),
    missing: both("missing"),
    resurrected: both("resurrected"),
    kibPerNode: median(outcomes.map(({ kibPerNode }) => kibPerNode)),
  };
}

export function judge({ failures }: Report, run: string, outcome: SplitOutcome, withinMs: number): void {
  const { equalMs, found, later, differed } = outcome;
  if (equalMs === undefined) failures.push(`${run}: the members had not converged by the deadline`);
  else if (equalMs > withinMs)
    failures.push(`${run}: convergence took ${equalMs / 1000} s, but the limit is ${withinMs / 1000} s`);
  if (!differed) failures.push(`${run}: the two sides of the partition never diverged, so nothing was tested`);
  const times = [
    ["after healing", found],
    ["later", later],
  ] as const;
  for (const [when, { wrong, missing, resurrected }] of times) {
    if (wrong > 0) failures.push(`${run}: ${when} ${wrong} keys differ from the last value written`);
    if (missing > 0) failures.push(`${run}: ${when} ${missing} keys are missing`);
    if (resurrected > 0) failures.push(`${run}: ${when} ${resurrected} deleted keys have reappeared`);
  }
}

export function conclude(report: Report, rows: readonly Row[], settings: Values): void {
  report.conclusions.push(
    `After a split of ${range(rows, "splitS")} s heals, the data of ${settings.nodes} members takes ${duration(rows, "equalS", "s")} to converge (medians).`,
    ...shortfall(rows, "unequal", "Runs that did not converge"),
    `The comparison with the last writes finds ${total(rows, "wrong")} stale keys, ${total(rows, "missing")} lost keys and ` +
      `${total(rows, "resurrected")} resurrected keys.`,
  );
  report.notes.push(
    "During the partition, both sides write and delete shared keys and own keys at random times. Data converged: all maps have " +
      `equal hashes on all nodes. Each key on each node is then compared with the last write, and again ${settings.watchMs / 1000} s ` +
      "later. Keys are counted over all nodes and runs.",
    "Membership uses SWIM with the LAN profile. The traffic is that of replicated state alone.",
    `A run fails if the data needs more than ${settings.withinMs / 1000} s after healing to converge, or differs from the last ` +
      "writes.",
  );
}
