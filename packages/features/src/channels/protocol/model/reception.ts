/** How the records of one log arrive at this node: the state of the sender's stream, and the wait for records that are missing. */
import type { LogPlace } from "./log-start.ts";

/** Longest time that is added to a wait for other members if this node pauses: ms. An overloaded node pauses all the time. */
const maxPausedMs = 10_000;

/** What one member's report says about a gap. */
interface GapReport {
  /** The place before the first later record that the member holds: see `SenderLog.skipTo`. */
  to: LogPlace;
  /** When the record at `to` was published: ms. Undefined: the member does not know that for certain. */
  publishedAt?: number | undefined;
  /** False if `to` is only the end of an empty log. */
  isOffered: boolean;
  /** How long this node waits for the missing records: ms. */
  waitMs: number;
}

/** Records after `last` that no member has offered, although later ones exist. */
interface Gap extends GapReport {
  readonly last: number;
  /** Since when they are missing, and the pauses of this node since then: ms. */
  readonly since: number;
  pausedMs: number;
}

export class Reception {
  /** When new records last arrived in a stream, from the sender or from a forwarder: ms. */
  streamedAt = Number.NEGATIVE_INFINITY;
  /** When the stream of the sender itself last brought a frame, with or without new records: ms. */
  flowedAt = Number.NEGATIVE_INFINITY;
  /** Whether records before that frame were missing. */
  isBroken = false;
  /** Highest index of a record that this node has forwarded to its segment. */
  forwarded = 0;
  /** Pauses of this node since the log was created: ms, up to a limit. */
  pausedMs = 0;
  /** When the log last ceased to be complete, and when a gap was last skipped: ms. Undefined, for never, takes less memory than a number. */
  behindSince: number | undefined;
  skippedAt: number | undefined;
  #gap: Gap | undefined;

  /** The stream of the sender itself has brought a frame. */
  onFrame(isBroken: boolean, now: number): void {
    this.flowedAt = now;
    this.isBroken = isBroken;
  }

  /** This node was paused: it waits longer for other members, whose packets it has not read yet. */
  notePause(ms: number): void {
    this.pausedMs = Math.min(maxPausedMs, this.pausedMs + ms);
    if (this.#gap) this.#gap.pausedMs = Math.min(maxPausedMs, this.#gap.pausedMs + ms);
  }

  /** The gap after a log's last index. Undefined if some member is known to hold the next record, or none a later one. */
  gapAfter(last: number): Readonly<Gap> | undefined {
    return this.#gap?.last === last ? this.#gap : undefined;
  }

  /** Begins to wait for the records after a log's last index. */
  openGap(last: number, report: GapReport, now: number): void {
    this.#gap = { ...report, last, since: now, pausedMs: 0 };
  }

  /**
   * Merges a further report into the open gap.
   * @param isOutdated whether the member that offered the earlier records has dropped them since
   */
  reviseGap({ to, publishedAt, isOffered, waitMs }: GapReport, isOutdated: boolean): void {
    const gap = this.#gap!;
    // A member with an empty log may wait for records itself, so a member that holds some knows better where the gap ends.
    const isBetter = isOffered === gap.isOffered ? to.index < gap.to.index : isOffered;
    const isSameEnd = to.index === gap.to.index;
    if (isOutdated || (isSameEnd ? to.seq > gap.to.seq : isBetter)) gap.to = to;
    // The latest date of a record counts, because one that is too early could hide a loss.
    if (isSameEnd && publishedAt !== undefined) gap.publishedAt = Math.max(gap.publishedAt ?? publishedAt, publishedAt);
    else if (!isSameEnd && gap.to === to) gap.publishedAt = publishedAt;
    gap.isOffered ||= isOffered;
    gap.waitMs = Math.min(gap.waitMs, waitMs);
  }

  /** A member holds the next record. */
  closeGap(): void {
    this.#gap = undefined;
  }
}
