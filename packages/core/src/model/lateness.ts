/**
 * Lateness: how far this process is behind its timers and its input. Every part that judges a peer by a missing answer reads this one
 * measure. All times are monotonic ms.
 *
 * A stall is one late wake-up. Stalls that repeat are the usual lateness of a busy event loop: waits then get longer, but still end.
 * A stall far above the usual lateness is a pause, and the silence of a peer during a pause proves nothing.
 */

/** A wake-up that is later than this is a stall: ms. */
export const minStallMs = 50;
/** Stalls that end within this time of each other count as repeated: ms. */
const windowMs = 10_000;
const keptMs = 60_000;
/** Lateness lasts if the stalls in each of this many windows add up to `lastingMs`. */
const lastingWindows = 3;
const lastingMs = 500;

interface Stall {
  endedAt: number;
  ms: number;
}

export class Lateness {
  /** Since when packets wait in the socket from turn to turn; Infinity if all are read. The driver sets it by `noteUnread`. */
  #unreadSince = Number.POSITIVE_INFINITY;
  /** When packets last waited. */
  #unreadAt = Number.NEGATIVE_INFINITY;
  /** The oldest first. Stalls do not overlap, which bounds their number. */
  readonly #stalls: Stall[] = [];

  /** Whether packets wait in the socket for a later turn of the event loop. */
  get hasUnread(): boolean {
    return this.#unreadSince !== Number.POSITIVE_INFINITY;
  }

  /** Records a wake-up that was due `ms` ago. Several callers may report the same stall. */
  noteWakeUp(ms: number, now: number): void {
    if (!(ms > minStallMs)) return;
    const stalls = this.#stalls;
    const last = stalls.at(-1);
    if (last && now - ms < last.endedAt) {
      last.ms = Math.max(last.ms, ms);
      last.endedAt = now;
    } else stalls.push({ endedAt: now, ms });
    while (stalls[0]!.endedAt < now - keptMs) stalls.shift();
  }

  /** Records whether a turn of the event loop has left packets in the socket. */
  noteUnread(hasUnread: boolean, now: number): void {
    if (hasUnread || this.hasUnread) this.#unreadAt = now;
    this.#unreadSince = hasUnread ? Math.min(this.#unreadSince, now) : Number.POSITIVE_INFINITY;
  }

  /** Upper bound for the time by which reading lags behind. */
  unreadMs(now: number): number {
    return Math.max(0, now - this.#unreadSince);
  }

  /** Whether packets have waited at any time since `at`. The socket's buffer may then have dropped some. */
  hadUnreadSince(at: number): boolean {
    return this.hasUnread || this.#unreadAt >= at;
  }

  /** The longest stall that has ended since `at`, within the last minute. */
  longestSince(at: number): number {
    const stalls = this.#stalls;
    let longest = 0;
    for (let i = stalls.length - 1; i >= 0 && stalls[i]!.endedAt >= at; i--) longest = Math.max(longest, stalls[i]!.ms);
    return longest;
  }

  /**
   * The time since `at` that a wait for progress does not count: the longest stall, or the sum of the stalls that are too long for
   * `usualMs` to see them repeat. Only a minute of stalls is kept, so the wait of a process that always blocks still ends.
   */
  pausedSince(at: number): number {
    const lengths = this.#stalls.map(({ endedAt, ms }) => Math.min(ms, endedAt - at));
    const longMs = lengths.filter((ms) => ms >= windowMs / 2).reduce((sum, ms) => sum + ms, 0);
    return Math.max(longMs, ...lengths);
  }

  /** The longest stall of the last minute. A crowd of joiners causes long stalls before any member list shows it. */
  longestMs(now: number): number {
    return this.longestSince(now - keptMs);
  }

  /** The present lateness: the longest recent stall, or the lag of reading. */
  ms(now: number): number {
    return Math.max(this.longestSince(now - windowMs), this.unreadMs(now));
  }

  /** The lateness that repeats: the second longest recent stall. 0 in a process that runs on time, and after a single pause. */
  usualMs(now: number): number {
    // Old stalls stay in the list until the next one, and each packet asks.
    if (this.#stalls.length < 2 || this.#stalls.at(-2)!.endedAt < now - windowMs) return 0;
    return this.#between(now - windowMs, now).sort((a, b) => b - a)[1] ?? 0;
  }

  /** The time to add to a wait for an answer: a turn of this process, and a turn of a peer that is as busy. */
  allowanceMs(now: number): number {
    return 2 * this.usualMs(now);
  }

  /** Whether a timer that was due at `dueAt` fires after a pause: later than `toleranceMs`, and far later than usual. */
  isPause(dueAt: number, now: number, toleranceMs: number): boolean {
    return now - dueAt > toleranceMs && now - dueAt > this.allowanceMs(dueAt);
  }

  /** Whether an answer that was due at `dueAt` may be unread. For waits of a fixed length. */
  isBehind(dueAt: number, now: number, toleranceMs: number): boolean {
    return this.hasUnread || now - dueAt > toleranceMs;
  }

  /** Whether an answer that was due at `dueAt` may be unread. For waits that include `allowanceMs`. */
  mayBeUnread(dueAt: number, now: number, toleranceMs: number): boolean {
    return this.hasUnread || this.isPause(dueAt, now, toleranceMs);
  }

  /** Whether the lateness has lasted long enough for a warning. */
  lasts(now: number): boolean {
    if (this.unreadMs(now) >= windowMs) return true;
    for (let i = 0; i < lastingWindows; i++) {
      const end = now - i * windowMs;
      if (this.#between(end - windowMs, end).reduce((sum, ms) => sum + ms, 0) < lastingMs) return false;
    }
    return true;
  }

  /** The lengths of the stalls that ended in this period. */
  #between(from: number, to: number): number[] {
    return this.#stalls.filter(({ endedAt }) => endedAt >= from && endedAt <= to).map(({ ms }) => ms);
  }
}
