/** Runs all checkers on a history, and describes the result. */
import { checkCalls } from "./checkers/calls.ts";
import { checkChannels } from "./checkers/channels.ts";
import { checkOwners } from "./checkers/owners.ts";
import { checkProcesses, heapByQuarter } from "./checkers/processes.ts";
import { checkRateLimit } from "./checkers/rate-limit.ts";
import { checkRequests } from "./checkers/requests.ts";
import { checkSocketIo } from "./checkers/socket-io.ts";
import { checkState } from "./checkers/state.ts";
import { groupBy, type History, type Violation } from "./history.ts";

const checkers = [
  checkProcesses,
  checkCalls,
  checkChannels,
  checkRequests,
  checkRateLimit,
  checkSocketIo,
  checkState,
  checkOwners,
];

export const violationsOf = (history: History): Violation[] => checkers.flatMap((check) => [...check(history)]);

/** The largest share of the time after the storm for which a process had no CPU. */
export function stalledShare(history: History): number {
  const [from, to] = [history.beginOf("calm"), history.events.at(-1)!.at];
  return Math.max(...history.all("start").map(({ of }) => history.stalledMs(of, from, to))) / (to - from);
}

/** Each kind of violation, with its first examples. */
export function describeViolations(violations: readonly Violation[], history: History): string[] {
  const example = ({ at, text }: Violation) => `  ${((at - history.events[0]!.at) / 1000).toFixed(1)} s: ${text}`;
  return [...groupBy(violations, ({ kind }) => kind)].flatMap(([kind, all]) => [
    `${kind} (${all.length}):`,
    ...all.slice(0, 4).map(example),
  ]);
}

/** What the run has exercised, and what it has cost. */
export function summaryOf(history: History): string[] {
  const tally = (names: readonly string[]) =>
    [...groupBy(names, String)]
      .map(([name, all]) => `${name} ${all.length}`)
      .sort()
      .join(", ");
  const sum = (numbers: Iterable<number>) => [...numbers].reduce((a, b) => a + b, 0);
  const messages = history.all("message");
  const cpuMs = sum(new Map(history.all("usage").map(({ process, cpuMs }) => [process, cpuMs])).values());
  const deployStalls = history
    .all("stall")
    .filter(({ at }) => at > history.beginOf("deploy") && at < history.beginOf("storm"));
  const heaps = heapByQuarter(history).map((bytes) => (bytes ? (bytes / 2 ** 20).toFixed(1) : "-"));
  return [
    `faults: ${tally(history.all("fault").map(({ kind }) => kind))}; key rotations ${history.all("key-rotated").length}`,
    `calls: ${tally(history.calls.map(({ op, end }) => `${op}:${end ? (end.code ?? "ok") : "open"}`))}`,
    `owners: ${tally(history.all("owner").flatMap(({ fact }) => (fact.type !== "began" ? [] : fact.is === "release" ? fact.reason : fact.is)))}`,
    `messages: ${messages.length} delivered, ${sum(messages.map(({ missed }) => missed))} missed`,
    `heap of n0 in the quarters of the storm: ${heaps.join(", ")} MiB`,
    `CPU: ${Math.round(cpuMs / 1000)} s; ${deployStalls.length} stalls in the deploy; stalled for ${Math.round(100 * stalledShare(history))} % after the storm`,
  ];
}
