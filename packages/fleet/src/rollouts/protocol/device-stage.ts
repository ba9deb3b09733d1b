/**
 * Adds up the gateways' counts of a stage, and decides whether its silent devices count against the new version.
 *
 * Some devices fall silent at any time, because their batteries are empty or they were replaced. The devices outside the stage show
 * how many. If more fall silent in the stage, the new version is the likely cause, and all of them count as lost.
 */

import { addCounts, type DeviceCount, type RolloutCount } from "./device-count.ts";
import { byChance, type StageCount, withoutComparison } from "./gate.ts";
import { fieldsOf, isCount } from "./json-fields.ts";
import type { Marks, Plan } from "./plan.ts";

/** Devices in one gateway's sample of canaries. A larger stage relies on its checkpoint. */
export const sampleSize = 100;

/** What the gateways have seen of a stage. A shared key keeps it through their restarts. */
export interface Checkpoint {
  readonly stage: number;
  readonly cutoff: number;
  /** How long the stage has been good: ms. */
  readonly goodMs: number;
  /** The most devices that have had the new version in the stage. */
  readonly inside: number;
  /** The most devices outside the stage that have checked in during the roll-out. */
  readonly outside: number;
}

export type Census = Pick<Checkpoint, "inside" | "outside">;

export interface DeviceStage extends StageCount, Census {
  /** The stage has more silent devices than it tolerates. */
  readonly hasUnusualSilence: boolean;
}

/**
 * The devices of a stage. Undefined: a gateway has not counted the present stage yet.
 * @param earlier the devices that the gateways have known. A device that they have forgotten since counts as silent.
 */
export function countDevices(
  plan: Plan,
  { cutoff }: Marks,
  counts: readonly Pick<DeviceCount, "rollout">[],
  earlier?: Census,
): DeviceStage | undefined {
  const current = counts.flatMap(({ rollout }) =>
    rollout?.id === plan.id && rollout.cutoff === cutoff ? [rollout] : [],
  );
  if (current.length < counts.length) return undefined;
  const total = (read: (one: RolloutCount) => number) => current.reduce((sum, one) => sum + read(one), 0);
  const sum = addCounts(current.map(({ stage }) => stage));
  const remembered = total((one) => one.silent);
  const sampled = total((one) => one.unwoken.sampled.lost);
  const unheard = total((one) => one.unwoken.sampled.pending);
  const inside = sum.healthy + sum.unhealthy + sum.lost + remembered + sampled;
  // The sample is exact for a small stage. A count is not: two gateways can count the same device for a moment.
  const forgotten = earlier && earlier.inside > sampleSize ? Math.max(earlier.inside - inside - sum.pending, 0) : 0;
  const silent = remembered + sampled + forgotten;
  const size = inside + forgotten + unheard;

  const othersSilent = sum.othersAway - total((one) => one.othersAbsent);
  const outside = sum.others + othersSilent - total((one) => one.othersUnheard);
  const othersGone = othersSilent + Math.max((earlier?.outside ?? 0) - outside, 0);
  const others = sum.others + othersGone;
  const usual = others > 0 ? byChance((size * othersGone) / others) : withoutComparison(size);
  const tolerates = (devices: number) => devices === 0 || (devices <= usual && 2 * devices < size);

  const stage = { ...sum, inside, outside, hasUnusualSilence: !tolerates(silent) };
  const away = sum.away - remembered;
  if (stage.hasUnusualSilence) return { ...stage, lost: sum.lost + silent, away };
  // The stage need not wait for sampled devices whose silence it would tolerate.
  const spared = tolerates(silent + unheard) ? unheard : 0;
  return { ...stage, pending: sum.pending - spared, away: away + silent + spared, tolerated: silent + spared };
}

/** The count as it would be if the overdue devices, and the sampled devices that no gateway has heard yet, never reported again. */
export function atWorst(count: RolloutCount): RolloutCount {
  const { stage, silent, unwoken, overdue, othersOverdue } = count;
  const { pending, lost, gateways } = unwoken.sampled;
  return {
    ...count,
    stage: {
      ...stage,
      healthy: stage.healthy - overdue,
      pending: stage.pending - pending,
      away: stage.away + overdue,
      others: stage.others - othersOverdue,
      othersAway: stage.othersAway + othersOverdue,
    },
    silent: silent + overdue,
    unwoken: { ...unwoken, sampled: { pending: 0, lost: lost + pending, gateways } },
  };
}

/** Reads a shared key, which any member can write. Undefined: the value is invalid, or describes another stage. */
export function readCheckpoint(value: unknown, { stage, cutoff }: Marks): Checkpoint | undefined {
  const given = fieldsOf<Checkpoint>(value);
  const { goodMs, inside, outside } = given;
  if (given.stage !== stage || given.cutoff !== cutoff) return undefined;
  return isCount(goodMs) && isCount(inside) && isCount(outside)
    ? { stage, cutoff, goodMs, inside, outside }
    : undefined;
}
