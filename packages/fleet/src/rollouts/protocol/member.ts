/** What one member has, which version it should have, and how many members of a stage are in which state. */

import type { StageCount } from "./gate.ts";
import { fieldsOf } from "./json-fields.ts";
import { isVersion, type Marks, type Plan, phaseOf } from "./plan.ts";
import { shareOf } from "./share.ts";

/** What a member reports about itself to all others. */
export interface Report {
  /** The installed version. If the program cannot read it: the last one that was applied without an error. */
  readonly version: string;
  /** The version that it applies, or has tried to apply last. Undefined: `version`. */
  readonly target?: string;
  /** `applying` is neither healthy nor unhealthy. */
  readonly health: "healthy" | "unhealthy" | "applying";
  /** Id of the roll-out that gave the member its target, and the version to which the member goes back from it. */
  readonly rollout?: string;
  readonly before?: string;
  /** The reason for `unhealthy`, for people. */
  readonly problem?: string;
  /** The member waits for the file of its target. */
  readonly isFetching?: true;
  /** The member has rolled back without the published file of its version. */
  readonly lacksFile?: true;
  /** The member refuses shared keys, because their stamps are too far ahead of its clock. */
  readonly isClockBehind?: true;
  /** The operators whom the member obeys, by `keyPrefix`. Undefined: any member. */
  readonly operators?: readonly string[];
}

/** The start of a public key: enough to tell an operator why a member refuses a plan. */
export const keyPrefix = (key: string): string => key.slice(0, 8);

/** A member that takes part, as another node sees it. */
export interface Participant {
  readonly name: string;
  readonly isReachable: boolean;
  readonly report: Report;
}

/** Reads what a peer reports. Undefined: it is invalid. */
export function readReport(value: unknown): Report | undefined {
  const given = fieldsOf<Report>(value);
  const { version, target, health, rollout, before, problem, isFetching, lacksFile, isClockBehind, operators } = given;
  if (!isVersion(version) || (health !== "healthy" && health !== "unhealthy" && health !== "applying"))
    return undefined;
  return {
    version,
    health,
    ...(isVersion(target) ? { target } : {}),
    ...(typeof rollout === "string" ? { rollout } : {}),
    ...(isVersion(before) ? { before } : {}),
    ...(typeof problem === "string" ? { problem } : {}),
    ...(isFetching === true ? { isFetching } : {}),
    ...(lacksFile === true ? { lacksFile } : {}),
    ...(isClockBehind === true ? { isClockBehind } : {}),
    ...(Array.isArray(operators) ? { operators: operators.filter((one) => typeof one === "string") } : {}),
  };
}

/** The version that the member applies, or has tried to apply last. */
export function targetOf({ target, version }: Report): string {
  return target ?? version;
}

/** The problem of an unhealthy participant, as a status shows it. */
export const problemOf = (report: Report): string => `${targetOf(report)}: ${report.problem ?? "unhealthy"}`;

/**
 * The version that a member should have. Undefined: the roll-out demands nothing of it.
 * @param position see `shareOf`
 */
export function wantedVersion(plan: Plan, marks: Marks, position: number, own: Report): string | undefined {
  const phase = phaseOf(marks);
  if (phase === "stopped") return undefined;
  const target = targetOf(own);
  const before = fallbackOf(plan, own.before);
  if (phase === "back") {
    if (own.rollout === plan.id || target === plan.version) return before;
  } else if (phase !== "paused" && position < marks.cutoff) return plan.version;
  return plan.revoked?.includes(target) ? before : undefined;
}

/**
 * The version to which a member rolls back. Undefined: there is none.
 * @param before the version that it had. A process that has started with the new version does not remember that one.
 */
export function fallbackOf({ version, from, revoked, unproven }: Plan, before: string | undefined): string | undefined {
  const isBad = before === undefined || before === version || revoked?.includes(before) || unproven?.includes(before);
  return isBad ? from : before;
}

/** The version that a member had before this roll-out. Undefined: the member does not remember it. */
export function originOf(plan: Plan, report: Report): string | undefined {
  return report.rollout === plan.id || targetOf(report) === plan.version ? report.before : report.version;
}

/** The versions that this member or others may still apply: the new one, and those to which members roll back. */
export function neededVersions(plan: Plan, marks: Marks, own: Report | undefined): ReadonlySet<string | undefined> {
  const needed = new Set([plan.version, plan.from, own?.version, own?.before]);
  if (phaseOf(marks) === "back") needed.delete(plan.version);
  return needed;
}

/** Counts the members of the present stage and the others. */
export function countStage(plan: Plan, cutoff: number, participants: Iterable<Participant>): StageCount {
  const count = { healthy: 0, unhealthy: 0, pending: 0, lost: 0, away: 0, others: 0, othersAway: 0 };
  for (const { name, isReachable, report } of participants) {
    const isInStage = shareOf(plan.id, name) < cutoff;
    const hasTried = targetOf(report) === plan.version;
    // A member can have the version from an earlier roll-out, and have failed long before this one.
    const isEarlier = report.rollout !== undefined && report.rollout !== plan.id;
    if (!isInStage) count[isReachable ? "others" : "othersAway"]++;
    else if (!isReachable) count[hasTried && !isEarlier ? "lost" : "away"]++;
    else if (!hasTried || report.health === "applying") count.pending++;
    else count[report.health]++;
  }
  return count;
}
