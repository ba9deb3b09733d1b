/** Reads the gateways' counts and the roster of the devices that take part in the roll-outs of a name. */

import type { DeviceCount } from "../../protocol/device-count.ts";
import { type Marks, type Plan, usesRoster } from "../../protocol/plan.ts";
import type { StageRoster } from "../../protocol/roster-verdict.ts";
import type { Records } from "../model/records.ts";

/** The counts of the living gateways. */
export function countsOf(records: Records, name: string): readonly DeviceCount[] {
  return records.gateways().flatMap(({ isReachable, count }) => (isReachable && count.rollouts[name]) || []);
}

/** Whether the gateways have changed, and not all devices have had the time to report to their new home. */
export function areLearning(records: Records): boolean {
  return records.gateways().some(({ isReachable, count }) => isReachable && count.isLearning);
}

/**
 * The longest of the stored period and of the devices' period at each gateway, also at a failed one: ms. 0: the devices have no period.
 * Undefined: no devices are known.
 */
export function periodOf(records: Records, name: string): number | undefined {
  const counts = records.gateways().flatMap(({ count }) => count.rollouts[name] ?? []);
  const known = [...counts.filter(({ devices, away }) => devices + away > 0), records.period(name) ?? []].flat();
  return known.length > 0 ? Math.max(...known.map(({ periodMs }) => periodMs)) : undefined;
}

/** The roster is empty for a roll-out that no longer keeps it. */
export function stageRosterOf(records: Records, name: string, plan: Plan, marks: Marks): StageRoster {
  const roster = usesRoster(marks) ? records.roster(name, plan) : new Map();
  const beganAt = records.stageBeganAt(name, plan, marks);
  return { plan, stage: marks.stage, beganAt, mixedAt: records.mixedAt(name, plan), roster };
}

/** Whether devices take part, also if no gateway has heard any since its start. */
export function hasDevices(records: Records, name: string, plan: Plan): boolean {
  if (periodOf(records, name) !== undefined) return true;
  return records.roster(name, plan).size + records.ledgers(name, plan).length > 0;
}
