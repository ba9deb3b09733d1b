/**
 * Cooperative time slicing for the work that the nodes of a thread hand to the program: handlers, deliveries and change events.
 * Each receiver keeps its own queue, and asks before each item:
 *
 *     const deliver = () => {
 *       while (queue.length > 0 && budget.admits(deliver)) run(queue.shift());
 *     };
 *
 * A turn of the event loop has two slices: one for new work, and one for the receivers with a backlog, which are served round-robin.
 * A backlog therefore takes no time from new work. A slice is measured by the clock, so it includes the microtasks that items cause.
 */

import { withoutContext } from "../api/async-context.ts";

/** Length of a slice: ms. Higher values delay the program's own work, lower values cost more turns. */
const SLICE_MS = 5;
/** Beside a program with long turns, backlogs get this share of the program's time. A fixed slice would starve them. */
const BACKLOG_SHARE = 0.5;
const MAX_SLICE_MS = 500;
/** Most receivers that continue in one turn. */
const MAX_RESUMED = 256;

interface Turns {
  now(): number;
  afterInput(turn: () => void): void;
}

export class TurnBudget {
  readonly #time: Turns;
  /** The receivers with a backlog, the next one first. */
  readonly #waiting = new Set<() => void>();
  /** End of the running slice: monotonic ms. Undefined: the next item begins a slice. */
  #sliceEnd: number | undefined;
  /** When the next turn was requested: monotonic ms. Undefined: none is requested. */
  #yieldedAt: number | undefined;

  constructor(time: Turns) {
    this.#time = time;
  }

  /**
   * Whether a receiver may run one more item now. If not, `resume` is called once in a later turn, and must ask again.
   * @param resume identifies the receiver
   * @param now monotonic ms, if the caller has just read the clock
   */
  admits(resume: () => void, now = this.#time.now()): boolean {
    if (this.#waiting.has(resume)) return false;
    this.#sliceEnd ??= now + SLICE_MS;
    if (this.#yieldedAt === undefined) this.#requestTurn(now);
    if (now < this.#sliceEnd) return true;
    this.#waiting.add(resume);
    return false;
  }

  /** Each receiver gets a callback of its own, because Node.js runs microtasks between two callbacks. */
  #requestTurn(now: number): void {
    const time = this.#time;
    const count = Math.min(this.#waiting.size, MAX_RESUMED);
    this.#yieldedAt = now;
    withoutContext(() => {
      if (count > 0) time.afterInput(this.#beginBacklogSlice);
      for (let i = 1; i < count; i++) time.afterInput(this.#resumeNext);
      time.afterInput(this.#endTurn);
    });
  }

  readonly #beginBacklogSlice = (): void => {
    const now = this.#time.now();
    const shareMs = (now - this.#yieldedAt!) * BACKLOG_SHARE;
    this.#sliceEnd = now + Math.min(Math.max(SLICE_MS, shareMs), MAX_SLICE_MS);
    this.#resumeNext();
  };

  readonly #resumeNext = (): void => {
    const [resume] = this.#waiting;
    if (resume === undefined || this.#time.now() >= this.#sliceEnd!) return;
    this.#waiting.delete(resume);
    resume();
  };

  readonly #endTurn = (): void => {
    this.#sliceEnd = undefined;
    this.#yieldedAt = undefined;
    if (this.#waiting.size > 0) this.#requestTurn(this.#time.now());
  };
}
