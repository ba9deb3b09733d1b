/** Detects a running roll-out that no member may decide, for its status and for the node's health. */

import type { HealthReason } from "@hearsay/node/api/api";
import { addCounts } from "../../protocol/device-count.ts";
import { reachesMajority } from "../../protocol/gate.ts";
import { compacted } from "../../protocol/installations.ts";
import { countStage } from "../../protocol/member.ts";
import { type Marks, type Plan, phaseOf } from "../../protocol/plan.ts";
import { listed } from "../model/listed.ts";
import { deviceLists, type Records } from "../model/records.ts";
import { deviceStageOf } from "./gateway-counts.ts";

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
  const cause = gatewayCause(records, name, plan) ?? majorityCause(records, name, plan, marks);
  if (cause === undefined) return [];
  const where = records.operators() === undefined ? "" : " on an operator's agent";
  return [
    `the roll-out of ${name} is halted, because ${cause}. To roll back now, run "hearsay rollout rollback ${name}"${where}`,
  ];
}

function gatewayCause(records: Records, name: string, plan: Plan): string | undefined {
  const gateways = records.gateways().filter(({ count }) => count.rollouts[name]);
  if (gateways.length === 0 && !records.hasBegun(name, plan)) return undefined;
  if (gateways.some(({ isReachable }) => isReachable) || records.hasLivingGateway()) {
    if (records.reachesMost()) return undefined;
    return `at least half of the pool's members have failed: ${remedyFor(records, records.failedMembers())}`;
  }
  const recorded = deviceLists.flatMap((list) => compacted(records.installations(name, plan, list)));
  const needsGateway = recorded.some(({ open }) => open.length > 0) || records.participants(name).length === 0;
  return needsGateway ? "no gateway is alive: start a gateway that the devices can reach" : undefined;
}

function majorityCause(records: Records, name: string, plan: Plan, marks: Marks): string | undefined {
  const devices = deviceStageOf(records, name, plan, marks);
  if (!devices) return undefined;
  const silent = devices.lost + devices.away + devices.othersAway;
  // The health check of a calm pool does not decode the reports of all members.
  if (silent + records.failedMembers().length === 0) return undefined;
  const participants = records.participants(name);
  const failed = participants.filter(({ isReachable }) => !isReachable).map((one) => one.name);
  if (reachesMajority(addCounts([countStage(plan, marks.cutoff, participants), devices]))) return undefined;
  const remedies = [
    ...(failed.length > 0 ? [remedyFor(records, failed)] : []),
    ...(silent > 0 ? [`repair the unresponsive devices (${silent}) or their network`] : []),
  ];
  if (remedies.length === 0) return undefined;
  return `at least half of the participating members and devices are not responding: ${remedies.join("; ")}`;
}

function remedyFor({ isForceLeaveLocal }: Records, failed: readonly string[]): string {
  const command = `hearsay force-leave ${failed.length === 1 ? failed[0] : "NAME"}`;
  const where = isForceLeaveLocal ? " on each live member (in a program: node.forceLeave)" : "";
  return `restart or reconnect ${listed(failed.toSorted())}, or remove each member that is permanently gone with "${command}"${where}`;
}
