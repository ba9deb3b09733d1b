/** All calls: each one settles within its time limit, and succeeds once the pool has healed. */
import { type Checker, eventually, hasSucceeded, inTime } from "../history.ts";

/** The limit of calls that name none: ms. */
const DEFAULT_LIMIT_MS = 30_000;
const SLACK_MS = 1500;

export const checkCalls: Checker = function* (history) {
  const lastSignAt = new Map(history.events.map(({ process, at }) => [process, at]));
  const settledAt = history.beginOf("settled");
  for (const call of history.calls) {
    const { process, at, end } = call;
    const limitMs = "limitMs" in call ? call.limitMs : DEFAULT_LIMIT_MS;
    const until = end?.at ?? lastSignAt.get(process)!;
    if (until - at - history.stalledMs(process, at, until) > limitMs + SLACK_MS) yield inTime("calls: late", at, call);
    if (!end && history.stoppedAt(process) > history.events.at(-1)!.at)
      yield eventually("calls: never settles", at, call);
    // A handler of 200 ms leaves little of the shortest limit.
    const mayFail = "fails" in call && (call.fails || (limitMs <= 300 && end?.code === "TIMED_OUT"));
    if (at > settledAt && end && !hasSucceeded(call) && !mayFail) yield inTime("calls: fails after healing", at, call);
  }
};
