/** Rate limits (docs/guides/rate-limit.md): a count has each hit once, or twice if the hit has timed out. It is exact in a healthy pool, and survives a deploy. */
import { LIMIT, NAMES } from "../events.ts";
import { always, type Call, type Checker, groupBy, type History, inTime, type Violation } from "../history.ts";

type Hit = Call<"hit" | "blocked-hit"> & { readonly isFallback: boolean };

const countOf = ({ end }: Hit) => end!.value as number;
/** Whether the key's owner can have answered. After the time limit, and beside a silent owner, a server counts by itself. */
const isAnswered = ({ at, end, limitMs, isFallback }: Hit) =>
  !isFallback && end !== undefined && end.at - at < limitMs - 10;

export const checkRateLimit: Checker = function* (history) {
  const fallbacks = new Set(history.all("fallback").map(({ id }) => id));
  const all = history.callsOf("hit", "blocked-hit").map((hit) => ({ ...hit, isFallback: fallbacks.has(hit.id) }));
  for (const [key, hits] of groupBy(all, (hit) => hit.key)) {
    const ended = hits.filter(({ end }) => end);
    for (const hit of ended) {
      if (hit.end!.code) yield always("rate limit: rejects", hit.at, hit);
      else if (countOf(hit) > highestAt(hit.end!.at, hits)) yield always("rate limit: too high", hit.at, hit);
    }
    if (hits[0]!.op === "blocked-hit") {
      yield* checkBlocked(ended, history);
      continue;
    }
    const [from, to] = [hits[0]!.at, hits.at(-1)!.at];
    const counts = ended.map(countOf).sort((a, b) => a - b);
    // At worst, each process counts by itself.
    const processes = NAMES.length + history.all("start").filter(({ at }) => at > from - 5000 && at < to).length;
    if (counts.some((count, i) => counts[i + processes] === count))
      yield always("rate limit: too low", from, `${key}: ${counts}`);
    if (from > history.beginOf("settled") && hits.every(isAnswered) && counts.some((count, i) => count !== i + 1))
      yield inTime("rate limit: inexact", from, `${key}: ${counts}`);
  }
};

function highestAt(time: number, hits: readonly Hit[]): number {
  const made = hits.filter(({ at }) => at <= time);
  return made.length + made.filter((hit) => !isAnswered(hit)).length;
}

function* checkBlocked(hits: readonly Hit[], history: History): Iterable<Violation> {
  const deployAt = history.beginOf("deploy");
  const isBlocked = hits.some((hit) => hit.at < deployAt && isAnswered(hit) && countOf(hit) >= LIMIT);
  if (!isBlocked) return;
  // A leaving process that has no CPU cannot hand its counts over within the second that it has.
  const stalledLeave = history
    .callsOf("leave")
    .find(({ at, end }) => history.hasStall(at, Math.min(end?.at ?? at, at + 1000)));
  const until = Math.min(history.beginOf("storm"), stalledLeave?.at ?? Number.POSITIVE_INFINITY);
  for (const hit of hits) {
    const isExcused = hit.end!.at > until || history.hasStall(hit.at, hit.end!.at);
    if (hit.at > deployAt && countOf(hit) <= LIMIT && !isExcused)
      yield always("rate limit: unblocked by a deploy", hit.at, hit);
  }
}
