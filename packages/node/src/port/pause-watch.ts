/**
 * Notices a pause of the process in which peers may have declared this node failed, and lets the node catch up with the pool's data.
 * A pause is a freeze of the process, or a stall that the program has caused.
 * The program's overdue timers can run before any timer of the node, so each read checks the clock itself.
 */

import { suspicionMinMs } from "@hearsay/core";
import type { FirstSync } from "@hearsay/mesh/first-sync";
import { Alarm } from "../time/alarm.ts";
import type { TimeSource } from "../time/scheduler.ts";
import type { PoolMachine } from "./serf-machine.ts";

/** A shorter stall is no pause, whatever the settings are: ms. Lower values would mistake a garbage collection for a pause. */
const MIN_PAUSE_MS = 1000;
/** The measure of a freeze begins anew at most this often, because that costs a system call: ms. */
const MEASURE_EVERY_MS = 100;

interface PauseHost {
  readonly machine: PoolMachine;
  readonly sync: FirstSync;
  readonly time: TimeSource;
  /** Runs a command of the machine, unless the node is closed. */
  run(command: (now: number) => void): void;
  /** Called when the node has noticed a pause, and when it has caught up. */
  onChanged(): void;
}

export class PauseWatch {
  /** Number of the pauses that this node has noticed. */
  noticed = 0;
  /** Number of the pauses after which this node has caught up, or has given up. */
  handled = 0;
  readonly #host: PauseHost;
  readonly #alarm: Alarm;
  /** The failure detector's next deadline at the latest review: monotonic ms. */
  #dueAt = Number.POSITIVE_INFINITY;
  #noticedAt = Number.NEGATIVE_INFINITY;
  /** The latest read of `isBehind` that has found no pause: monotonic ms. */
  #runningAt = Number.NEGATIVE_INFINITY;
  /** The wall clock minus the monotonic clock, which omits a suspension of the machine, and `TimeSource.suspendedMs` at that time. */
  #clocks: { readonly offsetMs: number; readonly suspendedMs: number };
  /** The result of `TimeSource.measureFreeze` at a recent review, and its time: monotonic ms. */
  #measure: { readonly at: number; readonly hasFrozen: ((limitMs: number) => boolean) | undefined } | undefined;
  /** Whether a pause that is not handled yet was a freeze. */
  #hadFreeze = false;

  constructor(host: PauseHost) {
    this.#host = host;
    this.#alarm = new Alarm(host.time);
    this.#clocks = this.#readClocks();
  }

  /**
   * True from the end of a pause until the node has caught up. A program that blocks the event loop, and looks up owners meanwhile, is
   * behind only after that work. Otherwise its loop would skip the same last keys in each round.
   */
  get isBehind(): boolean {
    const now = this.#host.time.now();
    if (this.#isOverdue(now) && !this.#isProgramRunning(now)) return true;
    this.#runningAt = now;
    return this.noticed > this.handled || (this.#hasClockJumped(now) && this.#wasSuspended());
  }

  /**
   * `isBehind` after a freeze. A stall by the program's own work repeats in each round of its loop, which would never reach its later keys.
   */
  get isResuming(): boolean {
    return this.isBehind && (this.#hadFreeze || this.#isFreeze(this.#host.time.now()));
  }

  /** The process has paused if the machine does not run before this time: monotonic ms. A process that is always late has longer. */
  get pausedAt(): number {
    return this.#dueAt + Math.max(this.#pauseMs, this.#host.machine.lateness.allowanceMs(this.#dueAt));
  }

  /** Called after each drain of the machine. */
  review(): void {
    const { machine, sync, time, run, onChanged } = this.#host;
    const now = time.now();
    const isOverdue = this.#isOverdue(now);
    let hasPaused = isOverdue && !this.#isProgramRunning(now);
    this.#hadFreeze ||= this.#isFreeze(now);
    if (!this.#measure || now > this.#measure.at + MEASURE_EVERY_MS)
      this.#measure = { at: now, hasFrozen: time.measureFreeze?.() };
    if (this.#hasClockJumped(now)) {
      hasPaused ||= this.#wasSuspended();
      this.#clocks = this.#readClocks();
    }
    if (hasPaused || isOverdue) this.#noticedAt = now;
    // The detector's timers stay overdue while the node reads its sockets.
    this.#dueAt = Math.max(machine.swim.nextDeadline(), this.#noticedAt);
    if (hasPaused) {
      this.noticed++;
      // The machine accepts no command during its drain.
      this.#alarm.set(0, () => run((at) => sync.catchUp(at)));
      onChanged();
    } else if (isOverdue) {
      // A call of the blocking program has run the machine.
      this.#alarm.set(0, () => {
        this.noticed++;
        run((at) => sync.catchUp(at));
        onChanged();
      });
    } else if (this.noticed > this.handled && !this.#alarm.isSet && !sync.isCatchingUp) {
      this.handled = this.noticed;
      this.#hadFreeze = false;
      onChanged();
    }
  }

  close(): void {
    this.#alarm.clear();
  }

  /** A verdict takes a failed probe and a suspicion. A pause can begin a probe interval before the deadline. */
  get #pauseMs(): number {
    const { scope, swim } = this.#host.machine;
    const { suspicionMult, probeIntervalMs } = scope.config;
    return Math.max(MIN_PAUSE_MS, suspicionMinMs(suspicionMult, swim.aliveCount, probeIntervalMs));
  }

  #isOverdue(now: number): boolean {
    return now > this.#dueAt + MIN_PAUSE_MS && now > this.pausedAt;
  }

  #isFreeze(now: number): boolean {
    if (this.#hasClockJumped(now) && this.#wasSuspended()) return true;
    return this.#isOverdue(now) && (this.#measure?.hasFrozen?.(this.#pauseMs) ?? true);
  }

  #isProgramRunning(now: number): boolean {
    return now <= this.#runningAt + this.#pauseMs;
  }

  /** A cheap sign of a suspension, whose measure costs a system call. */
  #hasClockJumped(now: number): boolean {
    return Math.abs(this.#host.time.wallNow() - now - this.#clocks.offsetMs) > MIN_PAUSE_MS;
  }

  #wasSuspended(): boolean {
    return this.#readClocks().suspendedMs - this.#clocks.suspendedMs > this.#pauseMs;
  }

  #readClocks() {
    const { time } = this.#host;
    return { offsetMs: time.wallNow() - time.now(), suspendedMs: time.suspendedMs?.() ?? 0 };
  }
}
