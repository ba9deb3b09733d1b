/**
 * The FIFO queue before a program's request handlers, with load shedding. Handlers start under the turn budget. A periodic review
 * refuses the requests that cannot start within their time limits. All times are monotonic ms.
 *
 * Under lasting overload that alone would start each request just before its deadline, and each reply would be late. After a missed
 * deadline, new requests may therefore wait for only half of their time.
 */

import type { Scheduler } from "@hearsay/node/time/scheduler";
import { HandlerCosts } from "./handler-costs.ts";

const REVIEW_MS = 10;
/** Overload ends after this time without a refusal, or this many time limits after the last missed deadline. */
const CALM_MS = 1000;
const OVERLOAD_LIMITS = 10;
/** Share of a time limit for which a queue must have existed before an estimate refuses. The first calls may meet a cold cache. */
const OBSERVED_SHARE = 0.05;
/** Time for which a leaving node still serves its queue. Later handlers might not end before the node does. */
const LEAVE_MS = 100;
/** Most microtasks for which the next handler waits, so that the budget sees the work after an `await` of a settled promise. */
const MICROTASKS = 8;

export interface Queued {
  readonly arrivedAt: number;
  readonly timeoutMs: number;
  /** The name of the program's handler. Known after `keep` or `start`. */
  readonly timedName: string;
  readonly isWanted: boolean;
  /** Whether the handler has returned a promise that has not settled. */
  readonly isPending: boolean;
}

export type Refusal = "overloaded" | "leaving" | "timed-out";

interface Runner<T> {
  /** Calls the handler, and returns the time after the call. */
  start(request: T, now: number): number;
  refuse(request: T, outcome: Refusal): void;
  /** Prepares a request for a longer wait. */
  keep(request: T): void;
  /** Called when `isServing` has become false. */
  onServed(): void;
  /** The time that a request may have spent unread in its socket. */
  lateMs(now: number): number;
}

export const isOver = (request: Queued, now: number): boolean =>
  !request.isWanted || now >= request.arrivedAt + request.timeoutMs;

export class HandlerQueue<T extends Queued> {
  isServing = false;
  readonly #scheduler: Scheduler;
  readonly #runner: Runner<T>;
  /** In the order of arrival, with `#workMs` at that time. */
  readonly #waiting = new Map<T, { readonly workMs: number; isReviewed: boolean }>();
  readonly #costs = new HandlerCosts();
  /** The time spent in handlers so far. */
  #workMs = 0;
  /** The latest request's wait, divided by the handlers' part of it. Above 1 in a process that has other work. */
  #slowdown = 1;
  /** Concerns only time limits up to `timeoutMs`, so that a caller with a short time limit causes no refusals for the others. */
  #overload: { readonly timeoutMs: number; readonly missedAt: number; refusedAt: number } | undefined;
  #beganAt = 0;
  #reviewAt = 0;
  #closesAt = Number.POSITIVE_INFINITY;

  constructor(scheduler: Scheduler, runner: Runner<T>) {
    this.#scheduler = scheduler;
    this.#runner = runner;
  }

  get size(): number {
    return this.#waiting.size;
  }

  /** `serve` must follow. */
  add(request: T): void {
    // An earlier burst says little about this one: its values differed, or its code was not optimised yet.
    if (this.size === 0 && this.#overloadedUpTo(request.arrivedAt) === 0) {
      this.#costs.clear();
      this.#beganAt = request.arrivedAt;
      this.#reviewAt = request.arrivedAt + REVIEW_MS;
    }
    this.#waiting.set(request, { workMs: this.#workMs, isReviewed: false });
  }

  leave(): void {
    this.#closesAt = this.#scheduler.time.now() + LEAVE_MS;
  }

  readonly serve = async (): Promise<void> => {
    if (this.isServing || this.size === 0) return;
    const { time, budget } = this.#scheduler;
    this.isServing = true;
    // The return of one handler is the start of the next, which saves readings of the clock.
    let now = time.now();
    for (const [request, { workMs }] of this.#waiting) {
      if (isOver(request, now)) {
        this.#drop(request, now);
        continue;
      }
      if (!budget.admits(this.serve, now)) break;
      const startedAt = now;
      this.#waiting.delete(request);
      // The constant keeps short waits from giving extreme ratios.
      this.#slowdown = (now - request.arrivedAt + REVIEW_MS) / (this.#workMs - workMs + REVIEW_MS);
      now = this.#runner.start(request, now);
      if (this.size === 0) break;
      if (request.isPending) {
        for (let i = 0; i < MICROTASKS && request.isPending; i++) await undefined;
        now = time.now();
      }
      this.#workMs += now - startedAt;
      this.#costs.observe(request.timedName, now - startedAt);
    }
    if (this.size > 0 && now >= this.#reviewAt) this.#review(now);
    this.isServing = false;
    this.#runner.onServed();
  };

  #review(now: number): void {
    const overloadedUpTo = this.#overloadedUpTo(now);
    const lateMs = this.#runner.lateMs(now);
    let aheadMs = 0;
    this.#reviewAt = now + REVIEW_MS;
    for (const [request, place] of this.#waiting) {
      const { timeoutMs } = request;
      const hasHalfTime = !place.isReviewed && timeoutMs <= overloadedUpTo;
      if (isOver(request, now)) this.#drop(request, now);
      else if (now >= this.#closesAt) this.#refuse(request, "leaving");
      else if (hasHalfTime && aheadMs * this.#slowdown > Math.max(0, timeoutMs - lateMs) / 2) {
        this.#overload!.refusedAt = now;
        this.#refuse(request, "overloaded");
      } else if (isOver(request, now + aheadMs) && now - this.#beganAt >= timeoutMs * OBSERVED_SHARE) {
        this.#noteMiss(request, now);
        this.#refuse(request, "overloaded");
      } else {
        if (!place.isReviewed) this.#runner.keep(request);
        place.isReviewed = true;
        aheadMs += this.#costs.of(request.timedName);
      }
    }
  }

  /** A caller's time ends before this node's, so a late cancellation is a missed deadline too. */
  #drop(request: T, now: number): void {
    if (now > request.arrivedAt + request.timeoutMs / 2) this.#noteMiss(request, now);
    this.#refuse(request, "timed-out");
  }

  #refuse(request: T, outcome: Refusal): void {
    this.#waiting.delete(request);
    this.#runner.refuse(request, outcome);
  }

  #noteMiss({ timeoutMs }: T, now: number): void {
    if (timeoutMs >= this.#overloadedUpTo(now)) this.#overload = { timeoutMs, missedAt: now, refusedAt: now };
  }

  /** The longest time limit for which the node is overloaded, or 0. */
  #overloadedUpTo(now: number): number {
    if (!this.#overload) return 0;
    const { timeoutMs, missedAt, refusedAt } = this.#overload;
    return now < Math.min(refusedAt + CALM_MS, missedAt + OVERLOAD_LIMITS * timeoutMs) ? timeoutMs : 0;
  }
}
