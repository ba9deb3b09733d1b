/** Reads the gateways' counts of the devices that take part in the roll-outs of a name. */

import type { DeviceCount } from "../../protocol/device-count.ts";
import { countDevices, type DeviceStage } from "../../protocol/device-stage.ts";
import type { Marks, Plan } from "../../protocol/plan.ts";
import type { Records } from "../model/records.ts";

/** The counts of the living gateways. */
export function countsOf(records: Records, name: string): readonly DeviceCount[] {
  return records.gateways().flatMap(({ isReachable, count }) => (isReachable && count.rollouts[name]) || []);
}

/** Whether the gateways have changed, and not all devices have had the time to report to their new home. */
export function areLearning(records: Records): boolean {
  return records.gateways().some(({ isReachable, count }) => isReachable && count.isLearning);
}

/** The period of the devices at each gateway, also at a failed one: ms. 0: these devices have no period. */
export function periodsOf(records: Records, name: string): readonly number[] {
  return records.gateways().flatMap(({ count: { rollouts } }) => {
    const count = rollouts[name];
    return count && count.devices + count.away > 0 ? [count.periodMs] : [];
  });
}

/** The devices of the present stage. Undefined: a gateway has not counted that stage yet. */
export function deviceStageOf(
  records: Records,
  name: string,
  plan: Plan,
  marks: Marks,
  counts: readonly Pick<DeviceCount, "rollout">[] = countsOf(records, name),
): DeviceStage | undefined {
  // A device is missing only if it has had the time to check in.
  const isDue = counts.length > 0 && !areLearning(records) && periodsOf(records, name).some((ms) => ms > 0);
  return countDevices(plan, marks, counts, isDue ? records.checkpoint(name, plan, marks) : undefined);
}
