/** Requests and rings (docs/guides/requests.md): a handler runs at most once and on the right member, codes are true, and a deploy fails no request. */
import { nameOf } from "../events.ts";
import { always, type Call, type Checker, groupBy, type History, inTime } from "../history.ts";

type Request = Call<"request" | "ring">;

/** The codes that say that no handler has run. */
const NOT_RUN = ["UNKNOWN_MEMBER", "MEMBER_GONE", "UNREACHABLE", "NO_HANDLER", "NO_OWNER"];
const MAYBE_RUN = ["REPLY_LOST", "TIMED_OUT", "LEFT"];

export const checkRequests: Checker = function* (history) {
  const runsById = groupBy(history.all("handled"), ({ id }) => id);
  for (const call of history.callsOf("request", "ring")) {
    const runs = runsById.get(call.id) ?? [];
    const report = (promise: string) => always(`requests: ${promise}`, call.at, { ...call, runs });
    if (runs.length > 1) yield report("twice");
    for (const { process, owner, from } of runs)
      if (nameOf(process) !== (call.op === "request" ? call.to : owner) || from !== nameOf(call.process))
        yield report("wrong member");
    // The workload is light, so only a process whose event loop has lagged refuses it.
    if (call.end?.code === "OVERLOADED" && runs.length === 0) {
      yield hasCalleeLagged(call, history)
        ? inTime("requests: overloaded", call.at, call)
        : report("refused without load");
      continue;
    }
    if (!isTrue(call, runs.length > 0)) yield report("untrue outcome");
    if (isFailedByDeploy(call, history)) yield report("failed by a deploy");
  }
};

/** A queue sheds load for ten time limits after a request has waited for half of its limit. The samples see about half of a lag. */
function hasCalleeLagged(call: Request, history: History): boolean {
  const [from, to] = [call.at - 10 * call.limitMs, call.end!.at];
  // A ring's later attempts have less time.
  const limitMs = call.op === "ring" ? call.limitMs - (to - call.at) : call.limitMs;
  const lags = [...history.all("lag"), ...history.all("stall")].filter(
    ({ process, since, at }) => since < to && at > from && (call.op === "ring" || nameOf(process) === call.to),
  );
  return [...groupBy(lags, ({ process }) => process).values()].some(
    (own) => own.reduce((sum, { since, at }) => sum + at - since, 0) >= limitMs / 4,
  );
}

function isTrue({ id, at, end, fails, limitMs }: Request, hasRun: boolean): boolean {
  if (!end) return true;
  if (end.code === undefined) return hasRun && !fails && end.value === id;
  if (end.code === "HANDLER_FAILED") return hasRun && fails;
  // A timer can fire a little early.
  if (end.code === "TIMED_OUT") return end.at - at >= limitMs - 25;
  return NOT_RUN.includes(end.code) ? !hasRun : MAYBE_RUN.includes(end.code);
}

/** A request to a member that leaves or starts may be refused. A ring tries the next owner. */
function isFailedByDeploy(call: Request, history: History): boolean {
  const { at, end, process } = call;
  if (!end?.code || at < history.beginOf("deploy") || end.at > history.beginOf("storm")) return false;
  if (end.code === "HANDLER_FAILED" || (call.op === "request" && NOT_RUN.includes(end.code))) return false;
  // The promise is for short handlers of running processes, and for callers that stay.
  if (history.hasStall(at, end.at) || history.stoppedAt(process) < end.at) return false;
  // The shortest limit can pass before the leave is known. A ring then rejects with the code of its last attempt.
  return call.limitMs > 300 || (end.code !== "TIMED_OUT" && !NOT_RUN.includes(end.code));
}
