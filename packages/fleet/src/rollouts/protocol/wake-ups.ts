/**
 * The gate's rule for sleeping devices: a stage passes only after its devices have woken again with the new version. An image can pass its
 * check and still break the sleep timer or the next boot, and the last report of such a device says that it is healthy.
 */

import type { RolloutCount } from "./device-count.ts";
import { isNetworkFault, judge, type StageCount } from "./gate.ts";
import type { Gate } from "./plan.ts";

/** Silent devices beyond this number end the wait for a first wake-up. */
const usuallySilent = 2;

/**
 * - `woken`: the wake-ups allow the stage to pass.
 * - `too-few`: the stage must not pass.
 * - `none-yet`: no device has woken again, so the stage must not widen either.
 * - `none`: no device has woken again, and none is expected to. The stage fails.
 */
export type WakeUps = "woken" | "too-few" | "none-yet" | "none";

/**
 * @param stage the members and devices of the stage
 * @param counts of all gateways
 * @param hasAnyWoken whether any device has woken again in this roll-out
 */
export function judgeWakeUps(
  gate: Gate,
  stage: StageCount,
  counts: readonly RolloutCount[],
  hasAnyWoken: boolean,
): WakeUps {
  const sum = { awaited: 0, latecomers: 0, missed: 0, unheard: 0, pending: 0 };
  for (const rollout of counts) {
    const { awaited, latecomers, missed, sampled } = rollout.unwoken;
    sum.awaited += awaited;
    sum.latecomers += latecomers;
    sum.missed += missed + sampled.lost;
    sum.unheard += sampled.pending;
    sum.pending += rollout.stage.pending;
  }
  const { awaited, latecomers, missed, unheard, pending } = sum;
  if (awaited + latecomers + missed + unheard === 0) return "woken";
  if (!hasAnyWoken) {
    const mayStillWake = awaited + latecomers + pending > 0 && missed <= usuallySilent;
    return mayStillWake || isNetworkFault(stage) ? "none-yet" : "none";
  }
  const proven = {
    ...stage,
    healthy: stage.healthy - awaited - latecomers,
    pending: stage.pending + awaited,
    away: stage.away + latecomers,
  };
  return judge(gate, proven) === "good" ? "woken" : "too-few";
}
