/** Indexes the records of a run, and tells which row of the manual's tables applies at a time. */
import type { Activity, Disturbance, OwnerEvent, Part, Period } from "./facts.ts";

export const NEVER = Number.POSITIVE_INFINITY;
/** The time after a fault in which members may still be declared failed, or have not reconnected. */
export const AFTERMATH_MS = 20_000;
/** The time after a join or a leave in which hand-overs may still run. */
const DEPLOY_MS = 12_000;
/** A new owner waits this long for a silent member (docs/guides/hand-over.md). */
const SILENCE_MS = 10_000;

/** A process, from the start of its program to its end. */
export interface Life {
  readonly member: string;
  readonly parts: readonly Part[];
  readonly hasMajority?: boolean;
  readonly from: number;
  joinedAt: number;
  /** The start of its leave, or its crash. */
  stoppedAt: number;
  to: number;
  hasCrashed: boolean;
}

/** An activity. It ends with its process at the latest, and is then `open`. */
export type Span<Is extends Activity["is"] = Activity["is"]> = Activity & {
  readonly is: Is;
  readonly id: string;
  readonly life: Life;
  readonly from: number;
  to: number;
  abortedAt: number;
  /** `ok`, `open`, or the code of the error. */
  outcome: string;
  value?: unknown;
};

export interface Finding {
  readonly kind: string;
  /** `in time`: only on a machine with free CPU time. */
  readonly holds: "always" | "eventually" | "in time";
  readonly at: number;
  readonly text: string;
}

function describe({ life: _, id, is, from, to, abortedAt, outcome, ...fields }: Span): string {
  const seconds = (ms: number) => (ms / 1000).toFixed(3);
  const aborted = abortedAt < NEVER ? `, aborted ${seconds(abortedAt)}` : "";
  return `${is} ${id} (${seconds(from)} to ${seconds(to)} s${aborted}, ${outcome}) ${JSON.stringify(fields)}`;
}

const finding =
  (holds: Finding["holds"]) =>
  (kind: string, ...spans: Span[]): Finding => ({
    kind,
    holds,
    at: spans[0]?.from ?? 0,
    text: spans.map(describe).join("; "),
  });
export const always = finding("always");
export const eventually = finding("eventually");
export const inTime = finding("in time");

export const overlaps = (a: Period, b: Period): boolean => a.from <= b.to && b.from <= a.to;
export const instant = (at: number): Period => ({ from: at, to: at });
/** A period together with the time before it. */
export const withPast = ({ from, to }: Period, ms: number): Period => ({ from: from - ms, to });

export class Timeline {
  readonly end: number;
  readonly lives: readonly Life[];
  /** The partitions. Each lasts until all members list each other as alive again. */
  readonly splits: readonly (Period & { readonly cause: Disturbance })[];
  readonly #disturbances: readonly Disturbance[];
  readonly #spans = new Map<string, Span>();
  readonly #failures: { readonly at: number; readonly failed: string }[] = [];
  /** The periods in which all running members list each other as alive. */
  readonly #unions: { from: number; to: number }[] = [];

  /** @param events in the order of their times */
  constructor(events: readonly OwnerEvent[], disturbances: readonly Disturbance[], end: number) {
    this.end = end;
    this.#disturbances = disturbances;
    this.lives = this.#read(events);
    for (const span of this.#spans.values()) span.to = Math.min(span.to, span.life.to);
    this.splits = disturbances
      .filter((one) => this.#separates(one))
      .map((cause) => ({ cause, from: cause.from, to: this.#reunionAfter(cause.to) }));
  }

  /** In the order of their starts. */
  all<Is extends Activity["is"]>(...kinds: Is[]): Span<Is>[] {
    return [...this.#spans.values()].filter((span): span is Span<Is> => kinds.includes(span.is as Is));
  }

  byId(id: unknown): Span | undefined {
    return this.#spans.get(id as string);
  }

  during(period: Period, ...kinds: Disturbance["kind"][]): Disturbance[] {
    return this.#disturbances.filter((one) => kinds.includes(one.kind) && overlaps(one, period));
  }

  isSplit(period: Period): boolean {
    return this.splits.some((split) => overlaps(split, period));
  }

  /** Whether an activity was on a side of a partition whose processes all ended before the sides met. */
  isForgotten(span: Span): boolean {
    return this.splits.some(({ cause: { kind, members }, ...split }) => {
      const hasSides = kind === "partition" && members.length > 0;
      const isWitness = (life: Life) =>
        hasSides ? members.includes(life.member) === members.includes(span.life.member) : life === span.life;
      const survivors = this.lives.filter(({ from, stoppedAt }) => from <= span.to && stoppedAt >= split.to);
      return overlaps(split, span) && !survivors.some(isWitness);
    });
  }

  /** Whether new processes have replaced a whole side of a partition that overlaps the period. They do not know the other side. */
  hasRestartedSide(period: Period): boolean {
    return this.splits.some(({ cause: { members }, ...split }) => {
      const until = Math.min(split.to, period.to);
      const isRestarted = (isNamed: boolean) => {
        const side = this.lives.filter(({ member }) => members.includes(member) === isNamed);
        const hasSurvivor = side.some(({ joinedAt, stoppedAt }) => joinedAt <= split.from && stoppedAt >= until);
        return !hasSurvivor && side.some(({ from, joinedAt }) => joinedAt > split.from && from <= until);
      };
      return overlaps(split, period) && (isRestarted(true) || isRestarted(false));
    });
  }

  /** Whether no member is paused, slow or behind a partition, nor was shortly before. */
  isResponsive(period: Period): boolean {
    const recent = withPast(period, AFTERMATH_MS);
    return !this.isSplit(recent) && this.during(recent, "pause", "delay").length === 0;
  }

  hasCrash(period: Period): boolean {
    return this.lives.some(({ hasCrashed, to }) => hasCrashed && overlaps(instant(to), withPast(period, AFTERMATH_MS)));
  }

  hasDeploy(period: Period): boolean {
    const changes = this.lives.flatMap(({ from, joinedAt, stoppedAt, to }) => [
      { from, to: Math.min(joinedAt, to) },
      { from: stoppedAt, to },
    ]);
    return changes.some((change) => overlaps(change, withPast(period, DEPLOY_MS)));
  }

  /** Whether the row "Calm" or "Deploy" applies. */
  isOrderly(period: Period): boolean {
    const isCut = this.during(withPast(period, AFTERMATH_MS), "cut").length > 0;
    return !isCut && this.isResponsive(period) && !this.hasCrash(period) && !this.#mayLackMajority(period);
  }

  /** The processes that are members for the whole period. */
  staying({ from, to }: Period): Life[] {
    return this.lives.filter(({ joinedAt, stoppedAt }) => joinedAt <= from && stoppedAt >= to);
  }

  /** Whether the pool has a member at each time of the period. */
  isInhabited(period: Period): boolean {
    const stops = this.lives.map(({ stoppedAt, to }) => ({ from: stoppedAt, to: to + 1 }));
    return [instant(period.from), ...stops.filter((stop) => overlaps(stop, period))].every(
      (one) => this.staying(one).length > 0,
    );
  }

  pausesOf(life: Life, period: Period): Disturbance[] {
    return this.during(period, "pause").filter((pause) => pause.members.includes(life.member) && overlaps(pause, life));
  }

  /** Whether a pause in this period has entitled the peers to take over from a process. */
  isGivenUp(life: Life, period: Period): boolean {
    return this.pausesOf(life, period).some(
      ({ from, to }) =>
        Math.min(to, period.to) - from >= SILENCE_MS - 1000 ||
        // The event of the failure can follow the take-over.
        this.#failures.some(({ failed, at }) => failed === life.member && at > from && at < period.to + 1000),
    );
  }

  /** Whether a crashed owner of a cache with `majority` has not been back for long. It may still count as a voter. */
  #mayLackMajority(period: Period): boolean {
    const { from } = withPast(period, AFTERMATH_MS);
    const isBack = ({ member, to }: Life) =>
      this.lives.some((next) => next.member === member && next.from >= to && next.joinedAt <= from);
    return this.lives.some((life) => life.hasMajority && life.hasCrashed && life.to <= period.to && !isBack(life));
  }

  #read(events: readonly OwnerEvent[]): Life[] {
    const lives = new Map<string, Life>();
    const lists = new Map<Life, readonly string[]>();
    for (const { process, at, ...fact } of events) {
      if (fact.type === "opened")
        lives.set(process, { ...fact, from: at, joinedAt: NEVER, stoppedAt: NEVER, to: NEVER, hasCrashed: false });
      const life = lives.get(process);
      if (!life || life.to < at) continue;
      if (fact.type === "began") {
        const { type: _, ...activity } = fact;
        this.#spans.set(fact.id, { ...activity, life, from: at, to: NEVER, abortedAt: NEVER, outcome: "open" });
      } else if (fact.type === "aborted") this.byId(fact.id)!.abortedAt = at;
      else if (fact.type === "ended")
        Object.assign(this.byId(fact.id)!, { to: at, outcome: fact.code ?? "ok", value: fact.value });
      else if (fact.type === "declares") this.#failures.push({ at, failed: fact.failed });
      else if (fact.type === "joined") life.joinedAt = at;
      else if (fact.type === "leaving") life.stoppedAt = at;
      else {
        if (fact.type === "opened") lists.set(life, []);
        else if (fact.type === "lists") lists.set(life, fact.alive);
        else {
          Object.assign(life, { stoppedAt: Math.min(life.stoppedAt, at), to: at, hasCrashed: fact.type === "killed" });
          lists.delete(life);
        }
        this.#noteUnion(lists, at);
      }
    }
    return [...lives.values()];
  }

  #noteUnion(lists: ReadonlyMap<Life, readonly string[]>, at: number): void {
    const isUnited = [...lists.values()].every((list) =>
      [...lists.keys()].every(({ member }) => list.includes(member)),
    );
    const last = this.#unions.at(-1);
    if (last?.to !== NEVER && isUnited) this.#unions.push({ from: at, to: NEVER });
    else if (last?.to === NEVER && !isUnited) last.to = at;
  }

  #reunionAfter(at: number): number {
    return Math.max(at, this.#unions.find(({ to }) => to > at)?.from ?? NEVER);
  }

  /** A cut pair without a third member is a partition. So is a delay for which a running member is declared failed. */
  #separates(one: Disturbance): boolean {
    if (one.kind === "cut") {
      const cut = this.during(one, "cut").flatMap(({ members }) => members);
      return this.staying(one).every((life) => cut.includes(life.member) || this.pausesOf(life, one).length > 0);
    }
    // A process that starts while only the paused member runs founds a second pool.
    if (one.kind === "pause")
      return this.lives.some(({ from }) => {
        const members = this.staying(instant(from)).map(({ member }) => member);
        return overlaps(one, instant(from)) && `${members}` === `${one.members}`;
      });
    if (one.kind !== "delay") return one.kind === "partition";
    return this.#failures.some(({ at, failed }) => {
      const recent = withPast(instant(at), 1000);
      const isRunning = (life: Life) => life.member === failed && this.pausesOf(life, recent).length === 0;
      return overlaps(one, recent) && this.staying(recent).some(isRunning);
    });
  }
}
