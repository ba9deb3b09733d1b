/**
 * The state of a member in the roll-outs of one name, and its transitions as pure functions. `device-part.ts` is the same for devices.
 *
 *     state      report                             next
 *     settled    not `hasFailed`; the checks        applying: `whileApplying`. failed: `afterFailure`, if the wanted version
 *                decide its health                  is lost or after `afterRestartWithoutTarget`
 *     applying   has the target, and `isFetching`   settled: `afterApplying`. failed: `afterFailure`.
 *                while it waits for the file        The report before, if the attempt ends before `apply` is called
 *     failed     `hasFailed`, and `unhealthy`       applying: `whileApplying`, for the same target from `retryAt` on.
 *                                                   settled: without the target, or with it as the version unless `isTorn`
 *
 * `hasFailed` is also true while the member applies another version. `RolloutParticipant` tells these cases apart by its `#applying`.
 */

import type { Attempt } from "./attempt.ts";
import type { Report } from "./member.ts";
import type { Plan } from "./plan.ts";

export interface MemberState {
  readonly report: Report;
  /** `apply` was called and has not succeeded since: the program may be between two versions. */
  readonly isTorn: boolean;
  /** From when the target is tried again, and the wait after the next failure: ms. */
  readonly retryAt: number;
  readonly retryMs: number;
}

/** Time from a failed `apply` to the next attempt: ms. The time doubles after each failure, up to `longestRetryMs`. */
const firstRetryMs = 60_000;
const longestRetryMs = 3_600_000;
const maxProblemLength = 200;

/** The state before the version was read. */
export function firstState(hasCheck: boolean): MemberState {
  const report: Report = { version: "", health: hasCheck ? "applying" : "healthy" };
  return { report, isTorn: false, retryAt: 0, retryMs: firstRetryMs };
}

/** Whether the last `apply` has failed. The reason for `unhealthy` is known then. */
export function hasFailed({ report: { version, target }, isTorn }: MemberState): boolean {
  return target !== undefined && (isTorn || target !== version);
}

/** An earlier process has ended while it applied a version that is not installed. */
export function afterRestartWithoutTarget(state: MemberState, plan: Plan, attempt: Attempt): MemberState {
  const { version, before, failures } = attempt;
  const retryMs = Math.min(firstRetryMs * 2 ** (failures - 1), longestRetryMs);
  return { ...changed(state, { target: version, rollout: plan.id, before }), retryMs };
}

/** The state that the member announces before it applies a version. */
export function whileApplying(state: MemberState, version: string, plan: Plan): MemberState {
  const own = state.report;
  const origin = own.rollout === plan.id ? own.before : undefined;
  const before = origin ?? (version === plan.version ? own.version : version);
  // A member that tries a version again stays unhealthy until it has succeeded.
  const isRetry = own.health === "unhealthy" && own.rollout === plan.id && own.target === version;
  const health = isRetry ? { health: own.health, problem: own.problem ?? "" } : { health: "applying" as const };
  return { ...state, report: { version: own.version, target: version, ...health, rollout: plan.id, before } };
}

/** The target is installed. */
export function afterApplying(state: MemberState, hasCheck: boolean): MemberState {
  return {
    ...changed(without(state, "problem"), { health: hasCheck ? "applying" : "healthy" }),
    retryMs: firstRetryMs,
  };
}

/** The attempt has failed, and is repeated with exponential backoff. */
export function afterFailure(state: MemberState, problem: string, now: number): MemberState {
  const { retryMs } = state;
  return { ...unhealthy(state, problem), retryAt: now + retryMs, retryMs: Math.min(2 * retryMs, longestRetryMs) };
}

/** A check has passed. */
export function healthy(state: MemberState): MemberState {
  return changed(without(state, "problem"), { health: "healthy" });
}

/** A check has failed, or `apply` still runs after its time limit. */
export function unhealthy(state: MemberState, problem: string): MemberState {
  return changed(state, { health: "unhealthy", problem: problem.slice(0, maxProblemLength) });
}

/** The installed version has changed, and no roll-out wants the earlier version. */
export function afterChangeByHand(state: MemberState, version: string): MemberState {
  const { health } = state.report;
  return { ...state, report: { version, health: health === "healthy" ? "applying" : health }, isTorn: false };
}

export function changed(state: MemberState, fields: Partial<Report>): MemberState {
  return { ...state, report: { ...state.report, ...fields } };
}

export function without(state: MemberState, field: "target" | "problem" | "isFetching"): MemberState {
  const { [field]: _, ...report } = state.report;
  return { ...state, report };
}
