/**
 * The cut rule: decides from the reports of several observers which members have failed, and removes them together (multi-process
 * cut detection, section 4.2 of the Rapid paper, see `thresholds.ts`).
 *
 *     reports about a subject   0 … L-1                  L … H-1                              H …
 *     the subject is            trusted                  unstable                             failed
 *     effect                    none: its observers or   removals of other members wait, at   it is removed together with
 *                               their links are faulty   most `longestWaitMs`                 all other failed subjects
 *
 * An observer that is itself unstable or failed may be unable to report. For an unstable subject it counts as if it had reported,
 * so that members that fail together do not save each other. But an observer that reaches an unstable subject says so. Otherwise a few
 * members that receive nothing, and therefore report all others, could have a small pool removed.
 *
 * Rapid then agrees on the removal by consensus, and reports cannot be withdrawn. Here each member decides for itself. Therefore
 * reports expire, and the wait for unstable subjects is limited: a subject that some members reach and others do not stays in the
 * pool, and does not prevent the removal of others.
 */
import { Lateness } from "@hearsay/core";
import { mostObservers, thresholdsOf } from "./thresholds.ts";

interface Reported {
  readonly subject: string;
  readonly incarnation: number;
  /** The observers that have reported the subject. */
  readonly observers: readonly string[];
}

interface News extends Reported {
  /** It has H reports without the implied ones. */
  readonly isCertain: boolean;
}

interface Review {
  /** Subjects that have become unstable or failed since the last review. Other members need these reports, too. */
  readonly news: readonly News[];
  /** Members to remove now, all together. */
  readonly removed: readonly Reported[];
  /** Subjects whose reports have expired. */
  readonly cleared: readonly string[];
}

/** Time from a report to its review: ms. When many members fail, one review serves many reports. */
const reviewAfterMs = 10;
/** Most subjects with reports. Reports about further ones are ignored: SWIM's probes decide about these members. */
const maxSubjects = 4096;
/** Most observers with a statement about one subject. Members with another view of the ring have other observers. */
const maxStatements = 4 * mostObservers;

interface CutTimes {
  /** How long a report counts: ms. The observers of a subject may finish their checks at different times. */
  readonly reportMs: number;
  /** Time without a new unstable subject before a removal. Members of one failure are rarely found in the same moment: ms. */
  readonly settleMs: number;
  /** Time for observers to say that they reach an unstable subject: ms. Before it has passed, implied reports do not count. */
  readonly answerMs: number;
  /** Longest time for which a failed subject waits for others: ms. */
  readonly longestWaitMs: number;
}

interface Case {
  readonly incarnation: number;
  /** Time of the report by the name of the observer: ms. */
  readonly reports: Map<string, number>;
  /** When each observer has reached the subject: ms. */
  readonly reached: Map<string, number>;
  isUnstable: boolean;
  /** It has H reports without the implied ones. */
  isCertain: boolean;
  /** Since when the subject counts as failed: ms. Infinity: it does not. */
  failedAt: number;
}

const nothing: Review = { news: [], removed: [], cleared: [] };

export class CutRule {
  readonly #lateness: Lateness;
  readonly #times: CutTimes;
  readonly #observersOf: (subject: string) => readonly string[];
  /** Key: name of the subject. */
  readonly #cases = new Map<string, Case>();
  /** When the latest subject has become unstable: ms. */
  #grewAt = Number.NEGATIVE_INFINITY;
  #isHurried = false;
  #next = Number.POSITIVE_INFINITY;

  /** @param observersOf names of the members that can observe the subject */
  constructor(times: CutTimes, observersOf: (subject: string) => readonly string[], lateness = new Lateness()) {
    this.#lateness = lateness;
    this.#times = times;
    this.#observersOf = observersOf;
  }

  /** Adds a report. One about an older incarnation than known is ignored. */
  report(subject: string, incarnation: number, observer: string, now: number): void {
    const known = this.#cases.get(subject);
    if (known ? known.incarnation > incarnation : this.#cases.size >= maxSubjects) return;
    let current = known;
    if (current?.incarnation !== incarnation) {
      current = {
        incarnation,
        reports: new Map(),
        reached: new Map(),
        isUnstable: false,
        isCertain: false,
        failedAt: Number.POSITIVE_INFINITY,
      };
      this.#cases.set(subject, current);
    }
    const isNew = !current.reports.has(observer);
    if (isNew && current.reports.size >= maxStatements) return;
    if (isNew) this.#next = Math.min(this.#next, now + reviewAfterMs);
    current.reports.set(observer, now);
    current.reached.delete(observer);
  }

  /**
   * An observer reaches the subject. This has no effect if it has reported the subject, because both statements spread by gossip in
   * any order.
   * @returns whether that is news for other members: the subject is unstable
   */
  reached(subject: string, observer: string, now: number): boolean {
    const known = this.#cases.get(subject);
    if (!known || known.reports.has(observer) || known.reached.size >= maxStatements) return false;
    const isNews = known.isUnstable && !known.reached.has(observer);
    known.reached.set(observer, now);
    this.#next = Math.min(this.#next, now + reviewAfterMs);
    return isNews;
  }

  /** The observers that reach the subject. */
  reachedBy(subject: string): readonly string[] {
    return [...(this.#cases.get(subject)?.reached.keys() ?? [])];
  }

  hasReports(subject: string): boolean {
    return this.#cases.has(subject);
  }

  /** Whether the subject has L reports or more. */
  isUnstable(subject: string): boolean {
    return this.#cases.get(subject)?.isUnstable ?? false;
  }

  /** The subject is dead, has left, has restarted, or has refuted with a higher incarnation. */
  drop(subject: string): void {
    this.#cases.delete(subject);
  }

  /** Another member has removed one of the subjects: this node does not wait for unstable ones any longer. */
  hurry(now: number): void {
    this.#isHurried = true;
    this.#next = now;
  }

  nextDeadline(): number {
    return this.#next;
  }

  review(now: number): Review {
    if (now < this.#next) return nothing;
    // After a pause of this process, refutations may be unread: the wait begins anew.
    const wasPaused = this.#lateness.mayBeUnread(this.#next, now, this.#times.settleMs / 2);
    const cleared = this.#expire(now);
    if (wasPaused) {
      this.#grewAt = now;
      for (const known of this.#cases.values()) known.failedAt = Number.POSITIVE_INFINITY;
    }
    const news = [...this.#reviewUnstable(now), ...this.#reviewFailed(now)];
    const due = this.#due(now);
    const removed = due.map((subject) => reportedOf(subject, this.#cases.get(subject)!));
    for (const subject of due) this.#cases.delete(subject);
    this.#next = Math.min(this.#removalAt(now), this.#nextExpiry());
    return { news, removed, cleared };
  }

  /** Returns the subjects that have become unstable. */
  #reviewUnstable(now: number): News[] {
    const news: News[] = [];
    for (const [subject, known] of this.#cases) {
      // Only the present observers count. Members that were removed meanwhile may have reported all others.
      const observers = this.#observersOf(subject);
      const { low, high } = thresholdsOf(observers.length);
      const reports = observers.filter((name) => known.reports.has(name)).length;
      known.isCertain = reports >= high;
      const isUnstable = reports >= low;
      if (isUnstable && !known.isUnstable) {
        news.push({ ...reportedOf(subject, known), isCertain: known.isCertain });
        this.#grewAt = now;
      }
      known.isUnstable = isUnstable;
    }
    return news;
  }

  /** Returns the subjects that have failed. */
  #reviewFailed(now: number): News[] {
    const news: News[] = [];
    for (const [subject, known] of this.#cases) {
      const hadFailed = known.failedAt < Number.POSITIVE_INFINITY;
      if (!known.isUnstable || !this.#hasFailed(subject, known)) known.failedAt = Number.POSITIVE_INFINITY;
      else if (!hadFailed) {
        known.failedAt = now;
        news.push({ ...reportedOf(subject, known), isCertain: known.isCertain });
      }
    }
    return news;
  }

  /** Whether the reports about an unstable subject, with the implied ones, are enough. */
  #hasFailed(subject: string, { reports, reached, isCertain }: Case): boolean {
    if (isCertain) return true;
    const observers = this.#observersOf(subject);
    const isAgainst = (name: string) => reports.has(name) || (this.isUnstable(name) && !reached.has(name));
    return observers.filter(isAgainst).length >= thresholdsOf(observers.length).high;
  }

  /** The failed members to remove now. */
  #due(now: number): readonly string[] {
    const isHurried = this.#isHurried;
    this.#isHurried = false;
    if (!isHurried && this.#removalAt(now) > now) return [];
    return [...this.#cases]
      .filter(([, known]) => (isHurried ? known.isCertain : this.#readyAt(known) <= now))
      .map(([subject]) => subject);
  }

  /** When the next members are removed if no report follows: ms. */
  #removalAt(now: number): number {
    const { settleMs, longestWaitMs } = this.#times;
    let firstFailedAt = Number.POSITIVE_INFINITY;
    let firstReadyAt = Number.POSITIVE_INFINITY;
    let settledAt = this.#grewAt + settleMs;
    for (const known of this.#cases.values()) {
      if (!known.isUnstable) continue;
      const readyAt = this.#readyAt(known);
      firstFailedAt = Math.min(firstFailedAt, known.failedAt);
      firstReadyAt = Math.min(firstReadyAt, readyAt);
      settledAt = Math.max(settledAt, readyAt);
    }
    return Math.max(now, firstReadyAt, Math.min(settledAt, firstFailedAt + longestWaitMs));
  }

  #readyAt({ failedAt, isCertain }: Case): number {
    return isCertain ? failedAt : failedAt + this.#times.answerMs;
  }

  /** Returns the subjects without reports. */
  #expire(now: number): readonly string[] {
    const { reportMs } = this.#times;
    const cleared: string[] = [];
    for (const [subject, { reports, reached }] of this.#cases) {
      for (const known of [reports, reached])
        for (const [observer, at] of known) if (now >= at + reportMs) known.delete(observer);
      if (reports.size > 0) continue;
      this.#cases.delete(subject);
      cleared.push(subject);
    }
    return cleared;
  }

  #nextExpiry(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { reports } of this.#cases.values())
      for (const at of reports.values()) next = Math.min(next, at + this.#times.reportMs);
    return next;
  }
}

function reportedOf(subject: string, { incarnation, reports }: Case): Reported {
  return { subject, incarnation, observers: [...reports.keys()] };
}
