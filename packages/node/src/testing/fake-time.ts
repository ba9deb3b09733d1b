import type { TimeSource } from "../time/scheduler.ts";

/** Time for a `Scheduler` that moves only by `advance` and `stall`. */
export class FakeTime implements TimeSource {
  time = 1000;
  timers: { at: number; wake: () => void }[] = [];
  turns: (() => void)[] = [];
  set = 0;

  now = () => this.time;
  wallNow = () => Math.floor(this.time);
  setTimer = (wake: () => void, delayMs: number) => {
    this.set++;
    const timer = { at: this.time + delayMs, wake };
    this.timers.push(timer);
    return timer;
  };
  clearTimer = (timer: unknown) => {
    this.timers = this.timers.filter((other) => other !== timer);
  };
  afterInput = (turn: () => void) => {
    this.turns.push(turn);
  };

  /** Advances the time by `ms` and fires each timer at its time. */
  advance(ms: number): void {
    const end = this.time + ms;
    for (;;) {
      const next = this.timers.toSorted((a, b) => a.at - b.at)[0];
      if (!next || next.at > end) break;
      this.time = Math.max(this.time, next.at);
      this.clearTimer(next);
      next.wake();
    }
    this.time = end;
  }

  /** Simulates a process that is blocked for `ms`: then all due timers fire. */
  stall(ms: number): void {
    this.time += ms;
    this.advance(0);
  }
}
