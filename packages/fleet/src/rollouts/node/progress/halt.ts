/** Detects a running roll-out that no member may decide, for its status and for the node's health. */

import type { HealthReason } from "@hearsay/node/api/api";
import { isAway } from "../../protocol/device-reports.ts";
import { isNetworkFault, reachesMajority } from "../../protocol/gate.ts";
import { countStage } from "../../protocol/member.ts";
import { type Marks, type Plan, phaseOf } from "../../protocol/plan.ts";
import { tallyOf } from "../../protocol/roster-verdict.ts";
import { listed } from "../model/listed.ts";
import type { Records } from "../model/records.ts";
import { countsOf, hasDevices, periodOf, stageRosterOf } from "./gateway-counts.ts";

export function haltReasons(records: Records): HealthReason[] {
  return records.names().flatMap((name): HealthReason[] => {
    const rollout = records.rollout(name);
    const messages = rollout ? haltWarnings(records, name, rollout.plan, rollout.marks) : [];
    return messages.map((message) => ({ code: "rollout-halted", severity: "warning", message }));
  });
}

/** One sentence with the cause and the remedy, if the roll-out is halted. */
export function haltWarnings(records: Records, name: string, plan: Plan, marks: Marks): readonly string[] {
  if (phaseOf(marks) !== "running") return [];
  const cause = hasDevices(records, name, plan)
    ? (gatewayCause(records, name) ?? silenceCause(records, name, plan, marks))
    : majorityCause(records, name, plan, marks);
  if (cause === undefined) return [];
  const where = records.operators() === undefined ? "" : " on an operator's agent";
  return [
    `the roll-out of ${name} is halted, because ${cause}. To roll back now, run "hearsay rollout rollback ${name}"${where}`,
  ];
}

function gatewayCause(records: Records, name: string): string | undefined {
  const counts = countsOf(records, name);
  if (counts.length === 0 && !records.hasLivingGateway())
    return "no gateway is alive: start a gateway that the devices can reach";
  if (!records.reachesMost())
    return `at least half of the pool's members have failed: ${remedyFor(records, records.failedMembers())}`;
  if (counts.some(({ rollout }) => rollout?.isMapFull))
    return "the shared map has no room for its records: delete shared keys, or raise state.maxSharedKeys and state.maxSharedBytes on all members";
  return undefined;
}

/** Silence counts against a version only while other devices are heard. */
function silenceCause(records: Records, name: string, plan: Plan, marks: Marks): string | undefined {
  const stage = stageRosterOf(records, name, plan, marks);
  const tally = tallyOf(stage, records.now());
  const { heard, lost, others, othersAway } = tally;
  const periodMs = periodOf(records, name);
  const isOverdue = periodMs === undefined || isAway(records.now() - stage.beganAt, periodMs);
  const isUnheard = heard.length + others === 0 && isOverdue;
  const lacksWitnesses = others + othersAway > 0 ? isNetworkFault(tally) : lost.length > heard.length;
  if (!isUnheard && (lost.length === 0 || !lacksWitnesses)) return undefined;
  return "too few devices are checking in to tell a bad version from a network fault: repair the unresponsive devices or their network";
}

function majorityCause(records: Records, name: string, plan: Plan, marks: Marks): string | undefined {
  // The health check of a calm pool does not decode the reports of all members.
  if (records.failedMembers().length === 0) return undefined;
  const participants = records.participants(name);
  const failed = participants.filter(({ isReachable }) => !isReachable).map((one) => one.name);
  if (failed.length === 0 || reachesMajority(countStage(plan, marks.cutoff, participants))) return undefined;
  return `at least half of the participating members are not responding: ${remedyFor(records, failed)}`;
}

function remedyFor({ isForceLeaveLocal }: Records, failed: readonly string[]): string {
  const command = `hearsay force-leave ${failed.length === 1 ? failed[0] : "NAME"}`;
  const where = isForceLeaveLocal ? " on each live member (in a program: node.forceLeave)" : "";
  return `restart or reconnect ${listed(failed.toSorted())}, or remove each member that is permanently gone with "${command}"${where}`;
}
