/**
 * What a device does about the orders of its gateway: the version that it installs, and when it tries again after a failure. Its state is
 * a plain object that the device keeps on disk, because some devices restart at each wake-up, and most versions restart them.
 */

import type { DeviceOrder } from "./device-messages.ts";
import { type Report, targetOf, wantedVersion } from "./member.ts";
import { applyTimeoutOf } from "./plan.ts";
import type { SignedRollout } from "./signed.ts";

export interface DeviceState {
  readonly report: Report;
  /** Attempts to install the target that have failed. */
  readonly failures: number;
  /** Wake-ups until the next attempt. */
  readonly waits: number;
  /** `apply` has failed, so the device may be between two versions, whichever it names. */
  readonly isTorn?: true;
  /** Time awake that the device has spent on the file of a version: ms. */
  readonly fetching?: { readonly version: string; readonly ms: number };
}

/** Longest pause between two attempts: wake-ups. */
const longestWait = 64;
const maxProblemLength = 200;

/**
 * The state after a start of the program.
 * @param version the version that is installed now
 * @param saved the state of the last run
 */
export function restoredState(version: string, saved: DeviceState | undefined): DeviceState {
  const fresh: DeviceState = { report: { version, health: "applying" }, failures: 0, waits: 0 };
  if (!saved) return fresh;
  const { report } = saved;
  const { target } = report;
  if (saved.isTorn) return { ...saved, report: { ...report, version } };
  // The version has restarted the device.
  if (version === target && version !== report.version) return confirmed(afterInstalling(saved));
  // The program ended while it installed the target, and still has the version before.
  const isInterrupted = version === report.version && report.health === "applying" && target !== undefined;
  if (isInterrupted) {
    const failed = afterFailure(saved, `the device restarted but is still on ${version}`);
    // The present wake-up counts as well.
    return { ...failed, waits: failed.waits + 1 };
  }
  if (version === report.version) return version === target ? confirmed(saved) : saved;
  // Another version was installed without a roll-out.
  if (target === undefined) return fresh;
  // The image calls itself otherwise, or the device has gone back by itself.
  const failed = afterFailure({ ...saved, report: { ...report, version } }, `the device is on ${version} instead`);
  return { ...failed, waits: failed.waits + 1 };
}

/** The device has restarted with the version that was installed last. */
function confirmed(state: DeviceState): DeviceState {
  const { target: _, ...report } = state.report;
  return { ...state, report };
}

/** Whether the last installation has failed. The reason for `unhealthy` is known then. */
export function hasFailed({ report, isTorn }: DeviceState): boolean {
  return report.target !== undefined && (isTorn === true || report.target !== report.version);
}

/**
 * The state after the device has read its version.
 * @param wanted the version of the roll-out, if the device should have it
 */
export function afterReading(state: DeviceState, version: string, wanted: string | undefined): DeviceState {
  const { report } = state;
  if (version === report.version) return state;
  if (hasFailed(state)) return { ...state, report: { ...report, version } };
  // Changed by hand.
  if (wanted !== report.version) return restoredState(version, undefined);
  return afterFailure(
    { ...state, report: { ...report, version, target: wanted } },
    `the device is on ${version} instead`,
  );
}

/** The state when no roll-out asks for the version that has failed. */
export function withoutTarget(state: DeviceState): DeviceState {
  return { ...confirmed(state), failures: 0, waits: 0 };
}

/** To be called once for each wake-up. */
export function afterWakeUp(state: DeviceState): DeviceState {
  return state.waits > 0 ? { ...state, waits: state.waits - 1 } : state;
}

/** The version to install now. Undefined: none. */
export function versionToInstall({ report, waits, isTorn }: DeviceState, order: DeviceOrder): string | undefined {
  const { version } = order;
  if (version === undefined || (version === report.version && version === targetOf(report) && !isTorn))
    return undefined;
  return version !== report.target || waits === 0 ? version : undefined;
}

/**
 * The order with the terms of the signed roll-out in place of the gateway's. Undefined: that roll-out does not ask this device for the
 * version. The position of the device is not checked, because stage marks are unsigned.
 */
export function provenOrder(order: DeviceOrder, signed: SignedRollout, report: Report): DeviceOrder | undefined {
  const { plan, marks } = signed;
  if (order.version !== wantedVersion(plan, marks, 0, report)) {
    // A device outside the stage leaves a revoked version.
    if (order.version !== wantedVersion(plan, marks, 1, report)) return undefined;
  }
  const isNew = order.version === plan.version;
  const requiresFile = plan.requiresFiles === true;
  const isFile = order.isFile || requiresFile || (isNew && plan.isFile === true);
  return { ...order, id: plan.id, isNew, isFile, requiresFile, timeoutMs: applyTimeoutOf(plan) };
}

/** The state that the device announces before it installs a version. */
export function whileInstalling(state: DeviceState, version: string, { id, isNew }: DeviceOrder): DeviceState {
  const { report } = state;
  const origin = report.rollout === id ? report.before : undefined;
  const before = origin ?? (isNew ? report.version : version);
  const failures = version === report.target ? state.failures : 0;
  return {
    report: { version: report.version, target: version, health: "applying", rollout: id, before },
    failures,
    waits: 0,
  };
}

/** The failures count on: the next restart shows whether the device really has the version. */
export function afterInstalling({ report, failures }: DeviceState): DeviceState {
  const { problem: _, ...rest } = report;
  return { report: { ...rest, version: targetOf(report), health: "applying" }, failures, waits: 0 };
}

export function afterFailure({ report, failures }: DeviceState, problem: string, isTorn = false): DeviceState {
  const waits = Math.min(2 ** failures, longestWait);
  return { report: unhealthy(report, problem), failures: failures + 1, waits, ...(isTorn ? { isTorn } : {}) };
}

/** @param problem undefined: the device is healthy */
export function afterCheck(state: DeviceState, problem: string | undefined): DeviceState {
  const { problem: _, ...rest } = state.report;
  return { ...state, report: problem === undefined ? { ...rest, health: "healthy" } : unhealthy(rest, problem) };
}

function unhealthy(report: Report, problem: string): Report {
  return { ...report, health: "unhealthy", problem: problem.slice(0, maxProblemLength) };
}
