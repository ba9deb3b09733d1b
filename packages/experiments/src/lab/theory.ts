/**
 * What theory expects of a story in the lab: the curve of the members that know, and the times of its milestones. For SWIM these
 * are the planner's figures. A textbook counts in synchronous rounds, which a pool that gossips on demand is faster than.
 */

import { convergence } from "@hearsay/sim/plan/convergence";
import { detection } from "@hearsay/sim/plan/detection";
import { planInputs } from "@hearsay/sim/plan/inputs";
import { type Epidemic, formulaRounds, theoryRounds, uninformedCurve } from "../spread/epidemic.ts";
import { hasHearsayNodes, isEpidemic, type LabSettings, missedHeartbeats, swimChanges } from "./settings.ts";
import type { Milestones, Subject } from "./story.ts";

export interface Theory {
  /** Expected number of members that know, at ms since the start of the story. */
  readonly curve: readonly (readonly [ms: number, members: number])[];
  readonly planned: Milestones;
  /** In rounds, at one round each interval. */
  readonly textbook: Milestones;
}

/** Undefined if there is no theory for this story. `isMasterDead` matters to pools with a master. */
export function theoryOf(settings: LabSettings, subject: Subject, isMasterDead: boolean): Theory | undefined {
  const { mode } = settings;
  // The planner calculates random gossip, but complete nodes send a rumour along their broadcast tree.
  if (subject.kind === "rumour" && hasHearsayNodes(settings)) return undefined;
  if (subject.kind === "rumour") return isEpidemic(mode) ? ofRounds(settings, mode) : ofRumour(settings);
  if (subject.kind !== "member" || subject.cause !== "killed") return undefined;
  if (mode === "swim") return ofDeath(settings);
  return mode === "central" && isMasterDead && subject.member !== 0 ? undefined : ofSilence(settings);
}

/** Time steps of the planner in a gossip interval. Its usual number would stop the picture for a quarter of a second. */
const steps = 200;
/** Points of a planner's curve. */
const points = 200;

function ofRumour(settings: LabSettings): Theory {
  const news = convergence(inputsOf(settings), steps);
  const { members, fanout, loss } = settings;
  return {
    curve: spreadCurve(members, 0, news.spread),
    planned: inOrder(times({ half: news.halfMs, most: news.ninetyNineMs, all: news.everyoneMs })),
    textbook: roundTimes(settings, { mode: "push", nodes: members, fanout, loss }),
  };
}

function ofDeath(settings: LabSettings): Theory {
  const inputs = inputsOf(settings);
  const { spread, halfMs } = convergence(inputs, steps);
  const { firstSuspicion, firstDead, everyone } = detection(inputs, spread, steps);
  const firstKnows = firstDead.medianMs;
  return {
    curve: [[0, 0], ...spreadCurve(settings.members - 1, firstKnows, spread)],
    planned: times({
      firstSuspects: firstSuspicion.medianMs,
      firstKnows,
      half: halfMs === null ? null : firstKnows + halfMs,
      all: everyone.medianMs,
    }),
    textbook: {},
  };
}

/** A crash comes half an interval after the last heartbeat, on average; the silence that means death is half an interval longer. */
function ofSilence({ members, intervalMs }: LabSettings): Theory {
  const ms = missedHeartbeats * intervalMs;
  return {
    curve: [
      [0, 0],
      [ms, 0],
      [ms, members - 1],
    ],
    planned: { firstKnows: ms, half: ms, all: ms },
    textbook: {},
  };
}

function ofRounds(settings: LabSettings, mode: Epidemic["mode"]): Theory {
  const { members, fanout, loss, intervalMs } = settings;
  const epidemic: Epidemic = { mode, nodes: members, fanout, loss };
  const planned = roundTimes(settings, epidemic);
  const rounds = Math.ceil((planned.all ?? 0) / intervalMs) + 2;
  const formula = formulaRounds(epidemic);
  return {
    curve: uninformedCurve(epidemic, rounds).map((u, round) => [round * intervalMs, members * (1 - u)]),
    planned,
    textbook: formula === undefined ? {} : { all: formula * intervalMs },
  };
}

function roundTimes({ intervalMs }: LabSettings, epidemic: Epidemic): Milestones {
  const at = (share: number) => theoryRounds(epidemic, share) * intervalMs;
  return inOrder({ half: at(0.5), most: at(0.99), all: at(1) });
}

/** In a pool of less than about 100 members, 99 % of them are all. The theories count parts of members, and would say later. */
function inOrder(found: Milestones): Milestones {
  const { most, all } = found;
  return most !== undefined && all !== undefined && most > all ? { ...found, most: all } : found;
}

function spreadCurve(members: number, from: number, spread: ReturnType<typeof convergence>["spread"]): Theory["curve"] {
  const step = Math.max(spread.stepMs, spread.endMs / points);
  const curve: [number, number][] = [];
  for (let ms = 0; ms <= spread.endMs; ms += step) {
    const knows = members * (1 - spread.withoutAt(ms));
    curve.push([from + ms, knows]);
    if (knows > members - 0.01) break;
  }
  return curve;
}

function inputsOf(settings: LabSettings) {
  const { members, loss, latencyMs } = settings;
  return planInputs(members, { loss, latencyMs, config: swimChanges(settings) });
}

/** Without the times that are never reached. */
function times(found: { readonly [K in keyof Milestones]: number | null | undefined }): Milestones {
  return Object.fromEntries(Object.entries(found).filter(([, ms]) => ms != null)) as Milestones;
}
