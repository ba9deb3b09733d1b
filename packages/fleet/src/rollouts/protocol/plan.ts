import { fieldsOf } from "./json-fields.ts";

/**
 * A staged roll-out of a version, as all nodes know it: a plan, and marks that are only ever added. The last write of a plan wins,
 * so a name has one roll-out. Its progress cannot be undone by a late write from the other side of a partition, because each
 * stage and each end has a mark of its own, and marks of other roll-outs do not count.
 */

/** Rule by which a stage passes, or by which the roll-out is rolled back. */
export interface Gate {
  /** Share of the members of a stage that must be healthy on the new version: above 0, at most 1. */
  readonly healthy: number;
  /** How long that must hold: ms. If the contrary holds for as long, the roll-out is rolled back. */
  readonly forMs: number;
  /** Fewest members of a stage. */
  readonly atLeast: number;
  /** An aggregate, such as the error rate, whose mean must not exceed `most`. */
  readonly aggregate?: { readonly name: string; readonly most: number };
}

export interface Plan {
  /** Other for each roll-out. */
  readonly id: string;
  readonly version: string;
  /** The most frequent other version at the start. Members that know no earlier version of their own go back to it. */
  readonly from?: string;
  /** Versions of earlier roll-outs that were rolled back. Members that were away meanwhile may still have them. */
  readonly revoked?: readonly string[];
  /** Versions of earlier roll-outs that were stopped before their last stage had passed. Members keep them, but never roll back to them. */
  readonly unproven?: readonly string[];
  /** No member applies a version without its file. */
  readonly requiresFiles?: true;
  /** The version is a published file with the name of the roll-out. Members fetch it before they apply the version. */
  readonly isFile?: true;
  /** Time in which a member has to fetch and apply a version: ms. */
  readonly applyTimeoutMs?: number;
  /** Share of the members in each stage, in rising order. The last one is 1, or the roll-out ends before all have the version. */
  readonly stages: readonly number[];
  readonly gate: Gate;
  readonly signed?: Signature;
}

/** An operator's Ed25519 signature of a plan or a command; see `signed.ts`. */
export interface Signature {
  /** Both as base64url. */
  readonly key: string;
  readonly signature: string;
  /** Orders the plans of a name, and the commands of a plan: wall-clock ms, or one more than the last number. */
  readonly issued: number;
}

/** The marks of a roll-out. Each of them has its own key, and is never removed while the plan is in force. */
export interface Marks {
  /** Index of the latest stage that has begun; -1 if there is none yet. */
  readonly stage: number;
  /** The members below this position belong to the stage; see `shareOf`. */
  readonly cutoff: number;
  /** The last stage has passed its gate. */
  readonly isComplete: boolean;
  readonly isPaused: boolean;
  /** Reasons, as texts for people. */
  readonly stopped?: string;
  readonly takenBack?: string;
}

/** The end that changes most wins: a roll-out that was stopped and rolled back at the same time is rolled back. */
export function phaseOf({ takenBack, stopped, isComplete, isPaused }: Marks) {
  if (takenBack !== undefined) return "back";
  if (stopped !== undefined) return "stopped";
  if (isComplete) return "complete";
  return isPaused ? "paused" : "running";
}

/** Whether further stages can begin, now or after a pause. */
export function isOpen(marks: Marks): boolean {
  const phase = phaseOf(marks);
  return phase === "running" || phase === "paused";
}

/** Whether the gateways keep the roster up to date. After a complete roll-out, the roster is too old for a rollback. */
export const usesRoster = (marks: Marks): boolean => isOpen(marks) || (phaseOf(marks) === "back" && !marks.isComplete);

/** Limits of a plan. They bound what one write of a peer can cost. */
const maxStages = 20;
export const maxRevoked = 16;
const maxVersionLength = 255;
/** The longest time of a timer: ms. */
const maxTimeoutMs = 2 ** 31 - 1;
/** Default time limit of `apply`: ms. Higher values allow slower installations, but a hanging one then delays its stage for longer. */
const usualTimeoutMs = 1_800_000;

/** How long a member may apply a version of the roll-out: ms. */
export function applyTimeoutOf({ applyTimeoutMs }: Pick<Plan, "applyTimeoutMs">): number {
  return applyTimeoutMs ?? usualTimeoutMs;
}

/** Reads the plan that a peer has written. Undefined: it is invalid. */
export function readPlan(value: unknown): Plan | undefined {
  const given = fieldsOf<Plan>(value);
  const { id, version, from, revoked, unproven, isFile, requiresFiles, applyTimeoutMs, stages, gate } = given;
  if (typeof id !== "string" || !/^[\w-]{1,32}$/.test(id) || !isVersion(version)) return undefined;
  if (from !== undefined && !isVersion(from)) return undefined;
  if (!isStages(stages) || !isGate(gate)) return undefined;
  const signed = readSignature(given.signed);
  const { healthy, forMs, atLeast, aggregate } = gate;
  const limit = aggregate && { aggregate: { name: aggregate.name, most: aggregate.most } };
  return {
    id,
    version,
    stages,
    gate: { healthy, forMs, atLeast, ...limit },
    ...(from === undefined ? {} : { from }),
    ...(Array.isArray(revoked) ? { revoked: revoked.filter(isVersion).slice(0, maxRevoked) } : {}),
    ...(Array.isArray(unproven) ? { unproven: unproven.filter(isVersion).slice(0, maxRevoked) } : {}),
    ...(signed ? { signed } : {}),
    ...(requiresFiles === true ? { requiresFiles } : {}),
    ...(isFile === true ? { isFile } : {}),
    ...(isCount(applyTimeoutMs) && applyTimeoutMs <= maxTimeoutMs ? { applyTimeoutMs } : {}),
  };
}

export function readSignature(value: unknown): Signature | undefined {
  const { key, signature, issued } = fieldsOf<Signature>(value);
  if (typeof key !== "string" || key.length !== 43 || typeof signature !== "string" || signature.length !== 86)
    return undefined;
  return isCount(issued) ? { key, signature, issued } : undefined;
}

/** Why no member applies this version: commands use it in paths and arguments. Undefined: the version is harmless. */
export function versionProblem(version: string): string | undefined {
  if (/\p{Cc}/u.test(version)) return "contains a control character";
  if (/^[-/]/.test(version)) return `begins with "${version[0]}"`;
  return version.split(/[/\\]/).includes("..") ? 'contains the path segment ".."' : undefined;
}

export function isVersion(value: unknown): value is string {
  return typeof value === "string" && value !== "" && value.length <= maxVersionLength;
}

/** Whether the value is a list of shares that rise, above 0 and at most 1. */
export function isStages(value: unknown): value is readonly number[] {
  if (!Array.isArray(value) || value.length === 0 || value.length > maxStages) return false;
  return value.every((share, index) => isShare(share) && (index === 0 || share > value[index - 1]));
}

function isGate(value: unknown): value is Gate {
  const { healthy, forMs, atLeast, aggregate } = fieldsOf<Gate>(value);
  if (!isShare(healthy) || !Number.isSafeInteger(forMs) || Number(forMs) < 0 || !isCount(atLeast)) return false;
  if (aggregate === undefined) return true;
  const { name, most } = fieldsOf<NonNullable<Gate["aggregate"]>>(aggregate);
  return typeof name === "string" && Number.isFinite(most);
}

function isShare(value: unknown): value is number {
  return typeof value === "number" && value > 0 && value <= 1;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) > 0;
}
