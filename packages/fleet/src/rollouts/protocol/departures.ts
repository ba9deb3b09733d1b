/**
 * Counts the members of a stage, including the canaries that have left the pool. A version can stop its program, which then leaves like
 * any other. So a canary that has left counts as lost, unless a deploy or chance explains its departure.
 */

import { maxRemembered } from "./attempt.ts";
import type { StageCount } from "./gate.ts";
import { fieldsOf, isCount } from "./json-fields.ts";
import { countStage, type Participant, targetOf } from "./member.ts";
import type { Marks, Plan } from "./plan.ts";
import { shareOf } from "./share.ts";

/** The changes of the pool during a stage. A shared key keeps them for the judges that join later. */
export interface Turnover {
  readonly stage: number;
  /** The members that took part when the stage began. */
  readonly members: number;
  /** The canaries that had left by then. */
  readonly departed: number;
  /** The members that have left since without the new version. */
  readonly othersLeft: number;
}

export interface MemberStage extends StageCount {
  /** The canaries that have left and count as lost. The other fields lack them. */
  readonly left: number;
}

/** @param allDeparted the members that have begun to apply the version in any stage, and no longer take part */
export function countMembers(
  plan: Plan,
  { stage, cutoff }: Marks,
  participants: readonly Participant[],
  allDeparted: number,
  turnover: Turnover | undefined,
): MemberStage {
  const departed = turnover ? allDeparted - turnover.departed : 0;
  if (!turnover || departed <= 0) return { ...countStage(plan, cutoff, participants), left: 0 };
  // If `apply` replaces a member under a new name, the successor is the canary, whatever its position.
  const isCanary = ({ name, report }: Participant) =>
    shareOf(plan.id, name) < cutoff || (report.rollout === undefined && targetOf(report) === plan.version);
  const canaries = participants.filter(isCanary);
  const outside = participants.filter((one) => !isCanary(one));
  const { others, othersAway } = countStage(plan, 0, outside);
  const count = { ...countStage(plan, 1, canaries), others, othersAway };

  const { members, othersLeft } = turnover;
  const joined = Math.max(participants.length - members + departed + othersLeft, 0);
  const replaced = Math.min(joined, count.healthy + count.pending);
  // In a large stage, only the members with a recorded attempt can be seen to depart.
  const size = Math.min(Math.max(canaries.length, plan.gate.atLeast), maxRemembered);
  const expected = (size * othersLeft) / Math.max(outside.length, 1);
  // Chance explains three standard deviations more, by the Poisson distribution.
  const usual = Math.round(expected + 3 * Math.sqrt(expected));
  // No member is left for a comparison with a stage of 100 %, so only the loss of half of the members counts against the version.
  const isScaleIn = plan.stages[stage] === 1 && 2 * participants.length > members;
  // A single departure proves nothing: pools shrink for many reasons.
  const isExplained = isScaleIn || departed <= replaced + usual + 1;
  return { ...count, left: isExplained ? 0 : departed - replaced };
}

/** Reads a shared key, which any member can write. Undefined: the value is invalid, or describes another stage. */
export function readTurnover(value: unknown, { stage }: Marks): Turnover | undefined {
  const given = fieldsOf<Turnover>(value);
  const { members, departed, othersLeft } = given;
  const isValid = given.stage === stage && isCount(members) && isCount(departed) && isCount(othersLeft);
  return isValid ? { stage, members, departed, othersLeft } : undefined;
}
