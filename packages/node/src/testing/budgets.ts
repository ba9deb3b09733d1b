/** Time budgets for tests in virtual time. */
import type { Scheduler } from "../time/scheduler.ts";
import { TurnBudget } from "../time/turn-budget.ts";

/** Admits all work, as in a test pool. */
export const virtualBudget = new TurnBudget({ now: () => 0, afterInput() {}, isWorkInstant: true });

/** Gives a node of a test pool turns of 5 ms, and a budget whose clock only `block` advances. */
export function meterWork({ budget, time }: Scheduler) {
  let spentMs = 0;
  const metered = new TurnBudget({ now: () => spentMs, afterInput: (turn) => void time.setTimer(turn, 5) });
  for (const method of ["admits", "admitsReader", "waitWhile"] as const)
    Object.assign(budget, { [method]: metered[method].bind(metered) });
  let turn = { at: 0, ms: 0 };
  const meter = {
    longestTurnMs: 0,
    block(ms = 5) {
      if (time.now() >= turn.at + 5) turn = { at: time.now(), ms: 0 };
      spentMs += ms;
      turn.ms += ms;
      meter.longestTurnMs = Math.max(meter.longestTurnMs, turn.ms);
    },
  };
  return meter;
}
