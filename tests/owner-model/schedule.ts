/** The promises of docs/guides/scheduled-jobs.md. */
import { JOBS, type Period } from "./facts.ts";
import {
  AFTERMATH_MS,
  always,
  type Finding,
  instant,
  inTime,
  NEVER,
  type Span,
  type Timeline,
  withPast,
} from "./timeline.ts";

/** The longest time for which a due tick may wait while no run is under way. */
const IDLE_MS = { calm: 250, deploy: 3000, fault: 30_000 };
/** A leave lets a run continue for at least this time. */
const LEAVE_MS = 450;
/** The time in which members learn of a take-over or a finished tick, once they reach each other. */
const NEWS_MS = 3000;

type Run = Span<"run">;

const hasFinished = ({ outcome, abortedAt }: Run) => outcome !== "open" && abortedAt === NEVER;
/** Whether a run has ended in a crash or a take-over. */
const isLost = ({ outcome, abortedAt, life }: Run) =>
  abortedAt === NEVER ? outcome === "open" && life.hasCrashed : abortedAt < life.stoppedAt;

export function* checkSchedule(timeline: Timeline): Iterable<Finding> {
  const first = timeline.lives.find(({ parts }) => parts.includes("jobs"));
  if (!first) return;
  for (const [job, { everyMs }] of Object.entries(JOBS)) {
    const runs = timeline.all("run").filter((run) => run.job === job);
    let dueAt = first.from + everyMs;
    /** The lost attempts since the last finished run. Collapsed ticks share them. */
    let lost: Run[] = [];
    for (const [i, run] of runs.entries()) {
      const lateMs = run.wallNow - run.tick;
      if (run.tick % everyMs !== 0 || lateMs < 0) yield always("jobs: not a tick", run);
      if (lateMs > everyMs + IDLE_MS.calm) yield inTime("jobs: missed tick runs", run);
      if (run.abortedAt < run.life.stoppedAt + LEAVE_MS && !mayBeReplaced(timeline, run, run.abortedAt, AFTERMATH_MS))
        yield always("jobs: aborted without a stop", run);
      for (const earlier of runs.slice(0, i)) yield* checkPair(timeline, earlier, run);
      if (isOverdue(timeline, { from: dueAt, to: run.from }))
        yield inTime("jobs: tick does not run", run, ...runs.slice(i - 1, i));
      yield* checkAttempts(timeline, lost, run);
      lost = hasFinished(run) ? [] : lost.concat(isLost(run) ? run : []);
      // Without the record of a finished tick, the job waits for its next one.
      const isRepeated = !hasFinished(run) && (!run.life.hasCrashed || runs.slice(0, i).some(hasFinished));
      dueAt = Math.max(i > 0 ? dueAt : 0, run.to, isRepeated ? 0 : run.from - lateMs + everyMs);
      // The next owner gives up the tick that is then due.
      if (isLost(run) && lost.length >= 2) dueAt = Math.max(dueAt, run.to + everyMs);
    }
    if (isOverdue(timeline, { from: dueAt, to: timeline.end }))
      yield inTime("jobs: tick does not run", ...runs.slice(-1));
  }
}

/** Whether a partition or a pause shortly before a time lets another member run the job, too. */
function mayBeReplaced(timeline: Timeline, { life }: Run, at: number, pastMs: number): boolean {
  const period = withPast(instant(at), pastMs);
  return timeline.isSplit(period) || timeline.isGivenUp(life, period);
}

/** The attempts are known to the next owner if a member has witnessed both. */
function* checkAttempts(timeline: Timeline, lost: readonly Run[], run: Run): Iterable<Finding> {
  const earlier = lost.filter(({ tick }) => tick === run.tick);
  if (earlier.length < 2) return;
  const period = withPast({ from: earlier[0]!.from, to: run.from }, NEWS_MS);
  const hasWitness = timeline.staying(period).some((life) => timeline.pausesOf(life, period).length === 0);
  if (hasWitness && !timeline.isSplit(period)) yield inTime("jobs: third attempt", run, ...earlier);
}

function* checkPair(timeline: Timeline, earlier: Run, run: Run): Iterable<Finding> {
  if (earlier.to > run.from) {
    const until = Math.min(earlier.to, run.to, timeline.end);
    if (earlier.life === run.life || !mayBeReplaced(timeline, earlier, run.from, NEWS_MS))
      yield always("jobs: runs overlap", run, earlier);
    else if (![earlier, run].some((one) => mayBeReplaced(timeline, one, until, NEWS_MS)))
      yield inTime("jobs: replaced run continues", earlier, run);
  } else if (earlier.tick >= run.tick && hasFinished(earlier)) {
    const period = withPast({ from: earlier.to, to: run.from }, NEWS_MS);
    const isRecordLost =
      (earlier.life.hasCrashed && earlier.life.to < run.from) ||
      timeline.isSplit(period) ||
      timeline.isGivenUp(earlier.life, period) ||
      !timeline.isInhabited({ from: earlier.to, to: run.from });
    if (earlier.life === run.life || !isRecordLost) yield always("jobs: tick repeated", run, earlier);
  }
}

function isOverdue(timeline: Timeline, idle: Period): boolean {
  const ms = idle.to - idle.from;
  if (ms <= IDLE_MS.calm || !timeline.isInhabited(idle)) return false;
  // A clock that is ahead finishes ticks early.
  if (timeline.during({ from: 0, to: idle.to }, "clock").length > 0) return false;
  if (!timeline.isResponsive(idle) || timeline.hasCrash(idle)) {
    const last = withPast(instant(idle.to), IDLE_MS.fault);
    return ms > IDLE_MS.fault && timeline.staying(last).some((life) => timeline.pausesOf(life, last).length === 0);
  }
  // A member that has refuted a suspicion waits a second for the other member of a cut pair.
  return ms > IDLE_MS.deploy || (!timeline.hasDeploy(idle) && timeline.isOrderly(idle));
}
