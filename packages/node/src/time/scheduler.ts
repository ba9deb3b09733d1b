/**
 * One timer for all nodes of a thread. The largest cost of an idle node is waking up the process: 0.05 to 0.3 ms of CPU time,
 * more than sending its packets. Therefore all deadlines share one `setTimeout`, and the process sleeps while nothing is due.
 * With several nodes in a process each deadline comes with a latest time, so that one wake-up can serve several nodes.
 *
 * After a stall (the event loop was blocked, or the host was suspended) the sockets are read before any timeout fires.
 * Otherwise the node would suspect peers whose answers wait in the socket.
 */

import { withoutContext } from "../api/async-context.ts";
import { measureFreeze } from "./freezes.ts";
import { Histogram, histogramLimits } from "./histogram.ts";
import { measureSuspensions } from "./suspensions.ts";
import { realTurns, TurnBudget } from "./turn-budget.ts";

/** Source of time: two clocks and a single-shot timer. Tests replace it. */
export interface TimeSource {
  /** Monotonic ms. */
  now(): number;
  /** Whole ms since 1970, by the system's clock. */
  wallNow(): number;
  /** The total time for which the machine has been suspended, which `now` omits: ms. Default 0. */
  suspendedMs?(): number;
  /** See `measureFreeze`. Default: each stall is a freeze. */
  measureFreeze?(): (limitMs: number) => boolean;
  /** All members of the pool read this wall clock, as in a test pool, so no call has to compare clocks. */
  readonly isCommon?: boolean;
  /** Work takes no time by this clock, as in a test pool, so the time budget admits all items and schedules nothing. */
  readonly isWorkInstant?: boolean;
  /**
   * Calls `wake` once, after at least `delayMs` (> 0, whole).
   * @param keepsProcess whether the process stays alive until then. Default false
   */
  setTimer(wake: () => void, delayMs: number, keepsProcess?: boolean): unknown;
  /** Undefined is no timer. */
  clearTimer(timer: unknown): void;
  /** Calls `turn` after the event loop has polled its sockets. */
  afterInput(turn: () => void): void;
  /** Lets the program's promises settle before a virtual clock advances. An event of a machine has this effect, too. */
  requestTurn?(): void;
}

export const systemTime: TimeSource = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  suspendedMs: measureSuspensions(),
  measureFreeze,
  setTimer(wake, delayMs, keepsProcess = false) {
    const timer = withoutContext(() => setTimeout(wake, delayMs));
    return keepsProcess ? timer : timer.unref();
  },
  clearTimer: (timer) => clearTimeout(timer as NodeJS.Timeout),
  // libuv runs timers, then sockets, then immediates: an immediate that a late timer sets runs after each socket was read once.
  afterInput: (turn) => void setImmediate(turn),
};

/** A timer that is later than this was delayed by a stall, not by load: ms. Lower values mistake ordinary load for a stall. */
const STALL_MS = 100;
/**
 * libuv reads at most 32 datagrams of a socket in one iteration. After a stall further iterations follow while packets arrive.
 */
export const FULL_TURN = 32;
/**
 * Longest time for reading the sockets after a stall: ms. A full receive buffer takes less; packets after that are new ones,
 * not the backlog.
 */
const MAX_SETTLE_MS = 200;
/** Longest delay of `setTimeout` and `setInterval`: 24.8 days. With a longer one they fire at once. */
export const MAX_DELAY_MS = 0x7fff_ffff;

/** Number of timers from which wake-ups are shared. A single node has fewer. */
const SHARING_FROM = 3;
/** One timer of the scheduler. `wake` is called with the time once the deadline has passed. */
export class TimerHandle {
  /** Index into the scheduler's arrays; -1 after `close`. */
  row: number;
  readonly wake: (now: number) => void;
  readonly #scheduler: Scheduler;

  constructor(scheduler: Scheduler, wake: (now: number) => void, row: number) {
    this.#scheduler = scheduler;
    this.wake = wake;
    this.row = row;
  }

  /**
   * Sets the time of the wake-up: between `deadline` and `latest` (monotonic ms, Infinity for never). If there are too few
   * timers to share a wake-up, `alone` replaces `latest`. Cheap if nothing has changed.
   */
  set(deadline: number, latest = deadline, alone = deadline): void {
    if (this.row >= 0) this.#scheduler.move(this.row, deadline, latest, alone);
  }

  /** The latest time of the wake-up: monotonic ms. Infinity if none is set. */
  get latest(): number {
    return this.row >= 0 ? this.#scheduler.latestOf(this.row) : Infinity;
  }

  /**
   * Whether the deadline has passed but the wake-up is deferred to be shared. A caller that is running anyway can then do the
   * work now. Returns false after the latest time, because a stall has then delayed the timer and the sockets must be read
   * first.
   */
  isPutOff(now: number): boolean {
    return this.row >= 0 && this.#scheduler.isPutOff(this.row, now);
  }

  /** Removes the timer. Further calls of `set` have no effect. */
  close(): void {
    this.#scheduler.remove(this);
  }
}

/**
 * Calls all timers of a thread when they are due. Deadlines are in arrays, not in the timer objects: a wake-up finds the CPU
 * caches cold, and then reads a few cache lines instead of an object for each node. Scanning an array of a thousand takes two
 * or three microseconds.
 */
export class Scheduler {
  readonly time: TimeSource;
  readonly budget: TurnBudget;
  /** Number of packets and streams received. Shows when the backlog after a stall has been read. */
  inputs = 0;
  /** Number of times that the timer fired, and of those after a stall. */
  wakeUps = 0;
  stalls = 0;
  /** How late the latest wake-up was: ms. */
  lateMs = 0;
  /** How much later than planned the timer fired. */
  readonly loopDelay = new Histogram(histogramLimits.loopDelay);
  /** The functions of `addBatch` that have not run yet. */
  readonly #batches = new Set<() => void>();
  readonly #timers: TimerHandle[] = [];
  /** Deadline of each timer: monotonic ms; Infinity if none is set. */
  #at = new Float64Array(16);
  /** Latest time of each timer. */
  #latest = new Float64Array(16);
  readonly #due: TimerHandle[] = [];
  #timer: unknown;
  /** The earliest of all latest times, for which the system's timer is set; Infinity if it is not set. */
  #armedFor = Infinity;
  /** When the system's timer should fire. Never in the past, even if the deadline was. */
  #expectedAt = Infinity;
  /** While timers are called or sockets are read, the system's timer is not changed; it is set once at the end. */
  #busy = false;
  #settleInputs = 0;
  /** When the reading after a stall ends at the latest: monotonic ms. Undefined: the reading has not begun. */
  #settleUntil: number | undefined;

  constructor(time: TimeSource = systemTime) {
    this.time = time;
    this.budget = new TurnBudget(time === systemTime ? realTurns : time);
  }

  get size(): number {
    return this.#timers.length;
  }

  /** Whether there are enough timers to share wake-ups. */
  get isSharing(): boolean {
    return this.#timers.length >= SHARING_FROM;
  }

  /**
   * Calls `send` at the end of this turn of the event loop, and before the drivers write their frames. A batch of requests then shares
   * its write and its encryption with the replies of the turn.
   */
  addBatch(send: () => void): void {
    this.#batches.add(send);
    this.time.afterInput(() => this.#batches.delete(send) && send());
  }

  readonly sendBatches = (): void => {
    for (const send of this.#batches) {
      this.#batches.delete(send);
      send();
    }
  };

  /** See `TimerHandle.latest`. */
  latestOf(row: number): number {
    return this.#latest[row]!;
  }

  /** See `TimerHandle.isPutOff`. */
  isPutOff(row: number, now: number): boolean {
    return this.#at[row]! <= now && now <= this.#latest[row]!;
  }

  add(wake: (now: number) => void): TimerHandle {
    const row = this.#timers.length;
    if (row === this.#at.length) {
      this.#at = doubled(this.#at);
      this.#latest = doubled(this.#latest);
    }
    this.#at[row] = Infinity;
    this.#latest[row] = Infinity;
    const timer = new TimerHandle(this, wake, row);
    this.#timers.push(timer);
    return timer;
  }

  /** See `TimerHandle.set`. */
  move(row: number, deadline: number, latest: number, alone: number): void {
    const before = this.#latest[row]!;
    const after = Math.max(deadline, this.isSharing ? latest : alone);
    this.#at[row] = deadline;
    this.#latest[row] = after;
    if (this.#busy) return;
    if (after < this.#armedFor) this.#arm(after);
    else if (before === this.#armedFor && after !== before) this.#arm(this.#earliest());
  }

  /** See `TimerHandle.close`. */
  remove(timer: TimerHandle): void {
    const { row } = timer;
    if (row < 0) return;
    const before = this.#latest[row]!;
    timer.row = -1;
    const last = this.#timers.pop()!;
    if (last !== timer) {
      this.#timers[row] = last;
      this.#at[row] = this.#at[last.row]!;
      this.#latest[row] = this.#latest[last.row]!;
      last.row = row;
    }
    if (!this.#busy && before === this.#armedFor) this.#arm(this.#earliest());
  }

  #earliest(): number {
    const latest = this.#latest;
    const size = this.#timers.length;
    let earliest = Infinity;
    for (let row = 0; row < size; row++) if (latest[row]! < earliest) earliest = latest[row]!;
    return earliest;
  }

  #arm(target: number): void {
    if (target === this.#armedFor) return;
    if (this.#timer !== undefined) this.time.clearTimer(this.#timer);
    this.#timer = undefined;
    this.#armedFor = target;
    if (target === Infinity) return;
    // libuv counts whole milliseconds, so a timer can fire up to 1 ms early by this clock and would have to be set again. The
    // additional millisecond avoids that.
    const now = this.time.now();
    this.#expectedAt = Math.max(target, now);
    const delay = Math.min(Math.ceil(this.#expectedAt - now) + 1, MAX_DELAY_MS);
    this.#timer = this.time.setTimer(this.#onTimer, delay);
  }

  readonly #onTimer = (): void => {
    this.#timer = undefined;
    this.wakeUps++;
    const lateMs = this.time.now() - this.#expectedAt;
    this.loopDelay.observe(Math.max(0, lateMs));
    if (lateMs > STALL_MS) {
      this.stalls++;
      this.#busy = true;
      this.#settleUntil = undefined;
      this.#settle();
    } else {
      this.#fire();
    }
  };

  readonly #settle = (): void => {
    const read = this.inputs - this.#settleInputs;
    this.#settleInputs = this.inputs;
    const now = this.time.now();
    if (this.#settleUntil !== undefined && (read < FULL_TURN || now >= this.#settleUntil)) {
      this.#fire();
      return;
    }
    this.#settleUntil ??= now + MAX_SETTLE_MS;
    this.time.afterInput(this.#settle);
  };

  #fire(): void {
    this.#armedFor = Infinity;
    this.#busy = true;
    const now = this.time.now();
    const due = this.#due;
    this.lateMs = now - this.#expectedAt;
    // Deadlines that are due are cleared before any call: each timer is called once, whatever deadline it sets then.
    for (let row = 0; row < this.#timers.length; row++) {
      if (this.#at[row]! > now) continue;
      due.push(this.#timers[row]!);
      this.#at[row] = Infinity;
      this.#latest[row] = Infinity;
    }
    let failure: unknown;
    let failed = false;
    for (let i = 0; i < due.length; i++) {
      const timer = due[i]!;
      if (timer.row < 0) continue;
      try {
        timer.wake(this.time.now());
      } catch (error) {
        // An exception of one node must not affect the others: their timers are called before it is thrown.
        failed = true;
        failure = error;
      }
    }
    due.length = 0;
    this.#busy = false;
    this.#arm(this.#earliest());
    if (failed) throw failure;
  }
}

function doubled(column: Float64Array): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(column.length * 2);
  larger.set(column);
  return larger;
}

let shared: Scheduler | undefined;

/** The scheduler of this thread. */
export function sharedScheduler(): Scheduler {
  shared ??= new Scheduler();
  return shared;
}

/**
 * Gives a new scheduler to nodes that start later. For tests: a timer that was set while a test had replaced the clock or `setTimeout`
 * may never fire, and all nodes of the thread depend on it.
 */
export function replaceSharedScheduler(): void {
  shared = undefined;
}
