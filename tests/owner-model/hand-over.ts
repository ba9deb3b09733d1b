/** The promises of docs/guides/hand-over.md. */
import { KEYS } from "./facts.ts";
import {
  AFTERMATH_MS,
  always,
  eventually,
  type Finding,
  instant,
  inTime,
  type Life,
  NEVER,
  overlaps,
  type Span,
  type Timeline,
  withPast,
} from "./timeline.ts";

/** The limit of the waits for handlers and for the listener, less the inaccuracy of timers. */
const LIMIT_MS = 9900;
/** The least time for which a leave waits for handlers. */
const LEAVE_MS = 450;
/** A request that takes longer to reach its handler has waited. */
const PROMPT_MS = 400;

/** A document in the memory of a process: from its first handler until its release has ended. */
interface Copy {
  readonly life: Life;
  readonly from: number;
  readonly to: number;
  readonly first: Span;
  readonly release: Span<"release"> | undefined;
  /** A handler that has run on another process meanwhile. */
  rival?: Span;
}

const endOf = ({ to, abortedAt }: Span) => Math.min(to, abortedAt);

export function* checkHandOver(timeline: Timeline): Iterable<Finding> {
  for (const key of KEYS) yield* checkDocument(timeline, key);
  yield* checkListeners(timeline);
  const drains = timeline.all("drain");
  for (const edit of timeline.all("edit")) {
    if (edit.outcome === "ok" || edit.life.stoppedAt <= edit.to || !timeline.isOrderly(edit)) continue;
    const hasOwner = timeline.staying(edit).some((life) => !drains.some((drain) => drain.life === life));
    const isCutShort = timeline
      .all("handler")
      .some(({ call, life, to }) => call === edit.id && to > life.stoppedAt + LEAVE_MS);
    if (hasOwner && !isCutShort) yield inTime("hand-over: request fails", edit);
  }
}

function* checkDocument(timeline: Timeline, key: string): Iterable<Finding> {
  const releases = timeline.all("release").filter(({ keys }) => keys.includes(key));
  const copies: Copy[] = [];
  for (const handler of timeline.all("handler").filter((one) => one.key === key)) {
    const { life, from } = handler;
    const edit = timeline.byId(handler.call)!;
    const release = releases.find((one) => one.life === life && endOf(one) > from);
    if (release && release.from < handler.to) {
      const isOverdue = release.from > Math.min(from + LIMIT_MS, life.stoppedAt + LEAVE_MS) && release.from > from;
      if (!isOverdue || edit.outcome === "ok") yield always("hand-over: handler during release", handler, release);
    }
    const held = copies.filter(({ to }) => to > from);
    const own = held.find((copy) => copy.life === life);
    for (const other of held.filter((copy) => copy.life !== life)) {
      const period = { from: other.from, to: from };
      // A `lost` listener saves nothing, so the new owner need not wait for it.
      const mayBeLost = timeline.isSplit(withPast(instant(from), AFTERMATH_MS));
      if (!mayBeLost && !timeline.isGivenUp(other.life, withPast(period, 1000)))
        yield always("hand-over: two owners", handler, other.first, ...(other.release ? [other.release] : []));
      // Of two copies in a partition, the later load has the fencing token, and may stay.
      const isFenced = mayBeLost && own !== undefined && own.from < other.from;
      if (!isFenced && !timeline.isForgotten(handler)) other.rival ??= handler;
    }

    if (!own) copies.push({ life, from, to: release ? endOf(release) : life.to, first: handler, release });
    else if (own.rival && !timeline.isSplit(withPast(instant(from), PROMPT_MS)))
      yield always("hand-over: outdated copy", handler, own.first, own.rival);
    else if (from - Math.max(edit.from, own.from, edit.life.joinedAt) > PROMPT_MS && timeline.isOrderly(edit))
      yield inTime("hand-over: unmoved key waits", edit, handler);
  }
  for (const copy of copies) yield* checkEnd(timeline, copy);
}

function* checkEnd(timeline: Timeline, { life, first, release, rival, to }: Copy): Iterable<Finding> {
  if (life.to < NEVER && !life.hasCrashed && to >= life.to) yield always("hand-over: leave does not wait", first);
  for (const drain of timeline.all("drain"))
    if (drain.life === life && drain.outcome === "ok" && (!release || release.to > drain.to))
      yield always("hand-over: drain does not wait", drain, first);
  if (!rival || life.stoppedAt < NEVER || rival.life.stoppedAt < NEVER) return;
  // After a partition, either of the two copies can be the lost one.
  const losers = timeline.isSplit(withPast(rival, AFTERMATH_MS)) ? [life, rival.life] : [life];
  const isTold = timeline
    .all("release")
    .some((one) => losers.includes(one.life) && one.reason === "lost" && one.from > first.from);
  if (!isTold) yield eventually("hand-over: loss not reported", rival, first);
}

function* checkListeners(timeline: Timeline): Iterable<Finding> {
  const previous = new Map<Life, Span>();
  for (const release of timeline.all("release")) {
    const { life, from, abortedAt, reason, keys } = release;
    const before = previous.get(life);
    previous.set(life, release);
    if (before && endOf(before) > from) yield always("hand-over: listeners overlap", release, before);
    if (abortedAt < Math.min(from + LIMIT_MS, life.stoppedAt)) yield always("hand-over: early signal", release);
    const recent = withPast(instant(from), AFTERMATH_MS);
    if (reason === "lost") {
      const past = withPast(recent, AFTERMATH_MS);
      const isExplained = timeline.isSplit(past) || timeline.isGivenUp(life, past);
      if (!isExplained || keys.length < KEYS.length) yield always("hand-over: false loss", release);
    } else if (timeline.isOrderly(instant(from)) && !timeline.hasDeploy(instant(from)))
      if (!timeline.all("drain").some((drain) => overlaps(drain, recent)))
        yield inTime("hand-over: release in calm", release);
  }
}
