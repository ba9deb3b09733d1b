/**
 * Signed roll-outs. An operator signs each plan, pause, resume, stop and rollback. A member or device with a list of operators keeps the
 * newest signed plan and its end, so that deleted or replayed shared keys undo neither.
 *
 * Stage marks stay unsigned, because any member's judge writes them. They count only while the plan runs.
 */

import { encodeUtf8 } from "@hearsay/wire";
import { fieldsOf } from "./json-fields.ts";
import { type Marks, type Plan, phaseOf, readPlan, readSignature, type Signature } from "./plan.ts";

const commands = ["pause", "resume", "stop", "back"] as const;
export type Command = (typeof commands)[number];

/** A roll-out with the signatures of its commands. */
export interface SignedRollout {
  readonly plan: Plan;
  readonly marks: Marks;
  readonly commands: Readonly<Partial<Record<Command, Signature>>>;
  /** The mark `complete` was written before the mark `back`. */
  readonly isCompleteFirst?: boolean;
}

interface Operators {
  /** Public keys, as base64url. */
  readonly keys: readonly string[];
  verify(bytes: Uint8Array, signature: string, key: string): boolean;
}

/** The reason of a stop or rollback that no judge has decided. */
export const byOperator = "by an operator";

/** The bytes that an operator signs for a plan, or for a command about it. */
export function bytesToSign(name: string, plan: Plan, subject: Command | "plan", issued: number): Uint8Array {
  const { id, version, from, revoked, unproven, isFile, requiresFiles, applyTimeoutMs, stages, gate } = plan;
  const { healthy, forMs, atLeast, aggregate } = gate;
  const terms = [version, from, revoked, unproven, isFile, requiresFiles, applyTimeoutMs, stages];
  const rule = [healthy, forMs, atLeast, aggregate?.name, aggregate?.most];
  return encodeUtf8(JSON.stringify(["hearsay roll-out", subject, name, id, issued, terms, rule]));
}

/**
 * The roll-out that a member or device obeys. Undefined: no listed operator has signed one.
 * @param kept the last result
 * @param seen the roll-out as the pool or a gateway shows it now
 */
export function obeyedRollout(
  name: string,
  kept: SignedRollout | undefined,
  seen: SignedRollout | undefined,
  { keys, verify }: Operators,
): SignedRollout | undefined {
  const isNewer = (plan: Plan, subject: Command | "plan", given?: Signature, known?: Signature) =>
    given !== undefined &&
    given.issued > (known?.issued ?? -1) &&
    keys.includes(given.key) &&
    verify(bytesToSign(name, plan, subject, given.issued), given.signature, given.key);
  let held = keys.includes(kept?.plan.signed?.key ?? "") ? kept : undefined;
  if (seen && isNewer(seen.plan, "plan", seen.plan.signed, held?.plan.signed))
    held = { plan: seen.plan, marks: noMarks, commands: {} };
  if (!held || seen?.plan.id !== held.plan.id) return held;
  const { plan } = held;
  const signed = { ...held.commands };
  for (const command of commands) {
    const given = seen.commands[command];
    if (given && isNewer(plan, command, given, signed[command])) signed[command] = given;
  }
  const isPaused = (signed.pause?.issued ?? -1) > (signed.resume?.issued ?? -1);
  const judged = judgedMarks(held, seen, isPaused, signed.stop !== undefined || signed.back !== undefined);
  const takenBack = judged.takenBack ?? (signed.back && byOperator);
  const marks = {
    stage: judged.stage,
    cutoff: judged.cutoff,
    isComplete: judged.isComplete,
    isPaused,
    ...(signed.stop ? { stopped: byOperator } : {}),
    ...(takenBack === undefined ? {} : { takenBack }),
  };
  return { plan, marks, commands: signed, isCompleteFirst: marks.isComplete };
}

const noMarks: Marks = { stage: -1, cutoff: 0, isComplete: false, isPaused: false };

/**
 * The stage, and the end that judges have decided. The first end is final.
 * @param isEnded an operator has stopped the roll-out, or rolled it back
 */
function judgedMarks(
  { plan, marks: held }: SignedRollout,
  seen: SignedRollout,
  isPaused: boolean,
  isEnded: boolean,
): Marks {
  const phase = phaseOf(held);
  if (phase !== "running" && phase !== "paused") return held;
  const { stage, cutoff, takenBack } = seen.marks;
  const running = { ...noMarks, stage, cutoff };
  if (isPaused) return running;
  const isComplete = seen.marks.isComplete && stage === plan.stages.length - 1;
  // A completion that arrives together with a stop still counts: the version stays a way back.
  if (isEnded || takenBack === undefined || (isComplete && seen.isCompleteFirst)) return { ...running, isComplete };
  return { ...running, takenBack: takenBack.slice(0, 300) };
}

/** Reads a roll-out from a file, or from the order of a gateway. Checks no signature. Undefined: it is invalid. */
export function readSignedRollout(value: unknown): SignedRollout | undefined {
  const given = fieldsOf<SignedRollout>(value);
  const plan = readPlan(given.plan);
  const { stage, cutoff, isComplete, isPaused, stopped, takenBack } = Object(given.marks) as Partial<Marks>;
  if (!plan || !Number.isSafeInteger(stage) || typeof cutoff !== "number") return undefined;
  const marks = {
    stage: Number(stage),
    cutoff,
    isComplete: isComplete === true,
    isPaused: isPaused === true,
    ...(typeof stopped === "string" ? { stopped } : {}),
    ...(typeof takenBack === "string" ? { takenBack } : {}),
  };
  const signed = readCommands((command) => Object(given.commands)[command]);
  return { plan, marks, commands: signed, isCompleteFirst: given.isCompleteFirst === true };
}

/** The well-formed signatures among the values. */
export function readCommands(find: (command: Command) => unknown): SignedRollout["commands"] {
  const signed: Partial<Record<Command, Signature>> = {};
  for (const command of commands) {
    const signature = readSignature(find(command));
    if (signature) signed[command] = signature;
  }
  return signed;
}
