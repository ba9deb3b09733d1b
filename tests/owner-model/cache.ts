/** The promises of docs/guides/cache.md. */
import { Candidates } from "@hearsay/node/selection/rendezvous";
import { KEYS } from "./facts.ts";
import {
  AFTERMATH_MS,
  always,
  type Finding,
  instant,
  inTime,
  type Life,
  overlaps,
  type Span,
  type Timeline,
  withPast,
} from "./timeline.ts";

export const LIMITS_MS = { get: 500, set: 10_000, delete: 10_000, clear: 10_000 };
/** `fetch` waits this long for a hand-over. */
const FETCH_MS = 2000;
/** Another caller takes over a load within this time. */
const TAKE_OVER_MS = 4000;
/** A `set` that takes longer has waited. */
const PROMPT_MS = 250;
/** The shortest wait for a hand-over. */
const RETRY_MS = 5;
/** Records of one instant get rising fractions below this value, so a span can appear that much shorter. */
const ORDER_MS = 0.001;
/** The time after a pause in which owners may still miss. */
const RETURN_MS = 6000;
/** A minority confirms writes again after this time of a partition. */
const QUORUM_MS = 90_000;
/** Among this many owners, a single cut-off owner confirms no write at any time. */
const MANY_OWNERS = 5;
/** The time in which the members learn of a new process. */
const MEETING_MS = 2000;
const SLACK_MS = 100;

type Write = Span<"set" | "delete" | "clear">;

export function* checkCache(timeline: Timeline): Iterable<Finding> {
  for (const key of KEYS) {
    const hasKey = (span: Span) => !("key" in span) || span.key === key;
    const writes = timeline.all("set", "delete", "clear").filter(hasKey);
    const loads = timeline.all("load").filter(hasKey);
    for (const read of timeline.all("get", "fetch").filter(hasKey)) {
      if (read.outcome !== "ok") continue;
      if (read.is === "get" && read.value === undefined) yield* checkMiss(timeline, read, writes);
      else yield* checkValue(timeline, read, writes);
      if (read.is === "fetch" && longestIdleMs(read, loads) > TAKE_OVER_MS + SLACK_MS && isAwake(timeline, read))
        yield inTime("cache: no caller loads", read);
    }
    yield* checkLoads(timeline, loads, writes);
  }
  for (const call of timeline.all("get", "fetch", "set", "delete", "clear")) {
    if (call.life.stoppedAt <= call.to) continue;
    const mayFail =
      call.is !== "get" &&
      call.is !== "fetch" &&
      !(timeline.isOrderly(call) && timeline.isInhabited(call) && !mayLackQuorum(timeline, call));
    if (call.outcome !== "ok" && !mayFail) yield inTime("cache: call fails", call);
    // The wait for a silent owner can follow the wait for a hand-over.
    const waits = call.is === "get" && !timeline.isOrderly(call) ? 2 : 1;
    if (call.is !== "fetch" && call.to - call.from > waits * LIMITS_MS[call.is] + SLACK_MS && isAwake(timeline, call))
      yield inTime("cache: slow call", call);
  }
}

/** Whether more owners have lately crashed than remain. The end of a lost machine has no proof. */
function mayLackQuorum(timeline: Timeline, call: Span): boolean {
  const staying = timeline.staying(call);
  const recent = withPast(call, QUORUM_MS + AFTERMATH_MS);
  const lost = timeline.lives.filter(({ hasCrashed, to }) => hasCrashed && overlaps(instant(to), recent));
  const missing = lost.filter(({ member }) => !staying.some((life) => life.member === member));
  return missing.filter((life) => !isOutlived(timeline, life)).length > staying.length;
}

/** Whether more than half of the owners have reached each other throughout the detection of a crash. */
function isOutlived(timeline: Timeline, crashed: Life): boolean {
  const detection = { from: crashed.to, to: crashed.to + AFTERMATH_MS };
  if (!timeline.isResponsive(detection) || timeline.during(detection, "cut").length > 0) return false;
  const isCounted = (life: Life) =>
    overlaps(life, life.hasCrashed ? withPast(detection, QUORUM_MS + AFTERMATH_MS) : detection);
  return 2 * timeline.staying(detection).length > timeline.lives.filter(isCounted).length;
}

const isAwake = (timeline: Timeline, call: Span) =>
  timeline.pausesOf(call.life, call).length + timeline.during(call, "delay").length === 0;

/** A load reads the database at its start. A `set` precedes the writes after its end, also if it has rejected. */
function precedes(source: Span, write: Write): boolean {
  const isOrdered = source.is === "load" || (source.life === write.life && write.is !== "clear");
  return (isOrdered ? source.from : source.to) < write.from;
}

function* checkValue(timeline: Timeline, read: Span<"get" | "fetch">, writes: readonly Write[]): Iterable<Finding> {
  const source = timeline.byId(read.value);
  if ((source?.is !== "set" && source?.is !== "load") || source.key !== read.key)
    return yield always("cache: foreign value", read);
  const seen = writes.filter(
    (write) => write.outcome === "ok" && write.to < read.from && !areApart(timeline, write, read),
  );
  const newer = seen.find((write) => precedes(source, write));
  const undone = seen.find((write) => write.from > source.from + PROMPT_MS);
  if (newer) yield always("cache: older value", read, newer, source);
  else if (undone) yield inTime("cache: late set", read, undone, source);
  if (source.is === "set" && source.ttl && source.outcome === "ok" && read.from > source.to + source.ttl + SLACK_MS)
    if (timeline.during({ from: source.from, to: read.to }, "delay").length === 0)
      yield inTime("cache: expired value", read, source);
}

/** Whether a partition may hide a write from a read. */
function areApart(timeline: Timeline, write: Span, read: Span): boolean {
  // Of the cases in "Two majorities", the histories have only this one.
  if (read.life.hasMajority && !timeline.hasRestartedSide({ from: write.from, to: read.to })) return false;
  if (write.life !== read.life && timeline.isForgotten(write) && mayBeLost(timeline, write, read)) return true;
  if (!timeline.isSplit(write) || !timeline.isSplit(read)) return false;
  const [first, second] = timeline.splits.filter((split) => overlaps(split, { from: write.from, to: read.to }));
  const { kind, members, to } = first!.cause;
  if (second || kind !== "partition" || members.length === 0 || read.to > to) return true;
  return members.includes(write.life.member) !== members.includes(read.life.member);
}

/** Whether the guide's limits apply to a write whose side has ended, or no replacement of that side has met the reader yet. */
function mayBeLost(timeline: Timeline, write: Span, read: Span): boolean {
  return timeline.splits.some((split) => {
    if (!overlaps(split, write)) return false;
    const { kind, members, to: healedAt } = split.cause;
    if (kind !== "partition" || members.length === 0) return true;
    const isOnSide = ({ member }: Life) => members.includes(member) === members.includes(write.life.member);
    if (timeline.lives.some((life) => life.joinedAt > split.from && life.from < healedAt)) return true;
    const owners = timeline.staying(instant(split.from));
    const hasHalf = 2 * owners.filter(isOnSide).length >= owners.length;
    const isAlone = owners.length >= MANY_OWNERS && owners.filter(isOnSide).length === 1;
    if (isAlone || (!hasHalf && write.to < split.from + QUORUM_MS)) return false;
    const replacements = timeline.lives.filter((life) => life.from > write.to && (hasHalf || isOnSide(life)));
    return !replacements.some(({ joinedAt }) => Math.max(joinedAt, split.to) + MEETING_MS < read.from);
  });
}

/** In calm and in a deploy, the value of a `set` that has met no other write stays. It also outlasts the pause of another owner. */
function* checkMiss(timeline: Timeline, read: Span<"get" | "fetch">, writes: readonly Write[]): Iterable<Finding> {
  const set = writes.findLast(({ from }) => from < read.to);
  if (set?.is !== "set" || set.outcome !== "ok" || set.to > read.from) return;
  const period = { from: set.from, to: read.to };
  if (set.ttl && read.to >= set.from + set.ttl - SLACK_MS) return;
  if (writes.some((other) => other !== set && overlaps(other, period))) return;
  if (set.to - set.from >= RETRY_MS - ORDER_MS && timeline.hasDeploy(set)) return;
  if (hasOnlyForeignPause(timeline, set, read)) yield inTime("cache: pause costs another share", read, set);
  const hasWaited = read.to - read.from >= LIMITS_MS.get - SLACK_MS && timeline.hasDeploy(read);
  if (
    !hasWaited &&
    timeline.staying(read).includes(read.life) &&
    timeline.isOrderly(period) &&
    timeline.isInhabited(period)
  )
    yield inTime("cache: entry lost", read, set);
}

/** Whether the only fault between a `set` and a read was one pause, of a member that has never owned the key meanwhile. */
function hasOnlyForeignPause(timeline: Timeline, set: Span<"set">, read: Span): boolean {
  const period = { from: set.from, to: read.to };
  const [fault, ...others] = timeline.during(withPast(period, AFTERMATH_MS), "pause", "delay", "cut", "partition");
  if (fault?.kind !== "pause" || others.length > 0 || timeline.hasCrash(period) || !timeline.isOrderly(set))
    return false;
  const staying = timeline.staying(period);
  if (timeline.lives.some((life) => overlaps(life, period) && !staying.includes(life))) return false;
  const [owner] = new Candidates(staying.map(({ member }) => member)).rank(set.key, 1);
  return read.from > fault.to + RETURN_MS && !fault.members.includes(owner!);
}

function* checkLoads(timeline: Timeline, loads: readonly Span<"load">[], writes: readonly Write[]): Iterable<Finding> {
  for (const [i, load] of loads.entries()) {
    const earlier = loads[i - 1];
    if (!earlier || earlier.to < load.from) continue;
    const fetchOf = ({ call }: Span<"load">) => timeline.byId(call)!;
    const period = { from: Math.min(fetchOf(earlier).from, fetchOf(load).from), to: load.from };
    const isExcused = (one: Span<"load">) =>
      !timeline.staying({ from: fetchOf(one).from, to: load.from }).includes(one.life) ||
      (one.from - fetchOf(one).from >= FETCH_MS - SLACK_MS && timeline.hasDeploy(period));
    if (timeline.isOrderly(period) && ![earlier, load].some(isExcused) && !writes.some((one) => overlaps(one, period)))
      yield inTime("cache: two loads", load, earlier);
  }
}

/** The longest time for which a `fetch` has waited while no load ran. */
function longestIdleMs(fetch: Span, loads: readonly Span[]): number {
  let longestMs = 0;
  let idleSince = fetch.from;
  for (const load of loads.filter((one) => overlaps(one, fetch))) {
    longestMs = Math.max(longestMs, load.from - idleSince);
    idleSince = Math.max(idleSince, load.to);
  }
  return Math.max(longestMs, fetch.to - idleSince);
}
