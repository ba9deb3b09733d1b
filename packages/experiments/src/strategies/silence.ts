/**
 * Fixed timeout since the last message from each member. The owner calls `check` when the next member could be overdue,
 * so that timeouts are detected on time at little cost.
 */
export class Silence {
  readonly timeoutMs: number;
  /** When the last message from each member arrived: ms. */
  readonly #heard: Float64Array;

  constructor(members: number, timeoutMs: number) {
    this.timeoutMs = timeoutMs;
    this.#heard = new Float64Array(members);
  }

  /** Treats all members as just heard from. Returns when the first could be overdue: ms. */
  begin(now: number): number {
    this.#heard.fill(now);
    return now + this.timeoutMs;
  }

  heard(member: number, now: number): void {
    this.#heard[member] = now;
  }

  /** When a member becomes overdue if no further message arrives: ms. */
  dueAt(member: number): number {
    return this.#heard[member]! + this.timeoutMs;
  }

  /** Calls `overdue` for each watched member that is overdue. Returns when the next one could be: ms, or Infinity. */
  check(now: number, watched: (member: number) => boolean, overdue: (member: number) => void): number {
    let next = Number.POSITIVE_INFINITY;
    for (let member = 0; member < this.#heard.length; member++) {
      if (!watched(member)) continue;
      const due = this.dueAt(member);
      if (due <= now) overdue(member);
      else if (due < next) next = due;
    }
    return next;
  }
}
