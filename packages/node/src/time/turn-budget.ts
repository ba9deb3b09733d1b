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

import { setImmediate } from "node:timers";
import { Fifo } from "@hearsay/core";
import { withoutContext } from "../api/async-context.ts";

/** Length of a slice: ms. Higher values delay the program's own work, lower values cost more turns. */
const SLICE_MS = 5;
/** Beside a program with long turns, backlogs get as much time as the program, up to this: ms. A fixed slice would starve them. */
const MAX_SLICE_MS = 500;
/** Most receivers that continue in one turn. */
const MAX_RESUMED = 256;

interface Turns {
  now(): number;
  afterInput(turn: () => void): void;
  /** See `TimeSource.isWorkInstant`. */
  readonly isWorkInstant?: boolean;
}

/** Bypasses a test's fake timers. A discarded fake callback would leave a slice open, and stop all deliveries of the thread. */
export const realTurns: Turns = { now: () => performance.now(), afterInput: setImmediate };

const resolved = Promise.resolve();

export class TurnBudget {
  readonly #time: Turns;
  /** The receivers with a backlog, the next one first. */
  readonly #waiting = new Set<() => void>();
  /** End of the running slice: monotonic ms. Undefined: the next item begins a slice. */
  #sliceEnd: number | undefined;
  /** When the next turn was requested: monotonic ms. Undefined: none is requested. */
  #yieldedAt: number | undefined;
  /** Whether an admitted reader has yet to run, and the readers that ask again after it. */
  #isReaderDue = false;
  readonly #nextReaders = new Fifo<() => void>();

  constructor(time: Turns) {
    this.#time = time;
  }

  /**
   * Whether a receiver may run one more item now. If not, `resume` is called once in a later turn, and must ask again.
   * @param resume identifies the receiver
   * @param now monotonic ms, if the caller has just read the clock
   */
  admits(resume: () => void, now = this.#time.now()): boolean {
    if (this.#time.isWorkInstant) return true;
    if (this.#waiting.has(resume)) return false;
    this.#sliceEnd ??= now + SLICE_MS;
    if (this.#yieldedAt === undefined) this.#requestTurn(now);
    if (now < this.#sliceEnd) return true;
    this.#waiting.add(resume);
    return false;
  }

  /**
   * `admits` for an item that resolves a reader's promise. Its work follows in a microtask, so readers are admitted one after another.
   * A refused reader must not ask again before `resume`.
   */
  admitsReader(resume: () => void): boolean {
    if (this.#time.isWorkInstant) return true;
    if (this.#isReaderDue) {
      this.#nextReaders.push(resume);
      return false;
    }
    if (!this.admits(resume)) return false;
    this.#isReaderDue = true;
    // The reader runs between these two microtasks.
    void resolved.then().then(this.#afterReader);
    return true;
  }

  /** Resolves in the first turn in which the condition is false. Only for conditions that imply a backlog, because it polls. */
  async waitWhile(condition: () => boolean): Promise<void> {
    while (condition()) await new Promise<void>((resolve) => this.#time.afterInput(resolve));
  }

  readonly #afterReader = (): void => {
    this.#isReaderDue = false;
    while (!this.#isReaderDue && this.#nextReaders.length > 0) this.#nextReaders.shift()!();
  };

  /** Each receiver gets a callback of its own, because Node.js runs microtasks between two callbacks. */
  #requestTurn(now: number): void {
    const time = this.#time;
    const count = Math.min(this.#waiting.size, MAX_RESUMED);
    this.#yieldedAt = now;
    if (count > 0) time.afterInput(this.#beginBacklogSlice);
    for (let i = 1; i < count; i++) time.afterInput(this.#resumeNext);
    time.afterInput(this.#endTurn);
  }

  readonly #beginBacklogSlice = (): void => {
    const now = this.#time.now();
    const programMs = now - this.#yieldedAt!;
    this.#sliceEnd = now + Math.min(Math.max(SLICE_MS, programMs), MAX_SLICE_MS);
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
    if (this.#waiting.size > 0) withoutContext(() => this.#requestTurn(this.#time.now()));
  };
}
