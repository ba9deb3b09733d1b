/** The actions that a new pool repeats after a change of the settings, so that the two runs can be compared. */
import { isEpidemic, type LabAction, type LabSettings, type TimedAction } from "@hearsay/experiments/lab/index";

/** Time of the first repeated action: virtual ms. */
const repeatAtMs = 1000;

export interface Repetition {
  /** Size of the pool in which the visitor has acted. */
  readonly members: number;
  readonly script: readonly TimedAction[];
}

/**
 * The actions since the start of the present story, with the same times between them. An epidemic's story starts with its rumour, any
 * other story with the last action. A restart or a healing follows its fault.
 */
export function repetitionOf(
  { mode, members }: LabSettings,
  script: readonly TimedAction[],
  last: TimedAction,
): Repetition {
  const done = [...script.filter(({ at }) => at <= last.at), last];
  const rumour = isEpidemic(mode) ? done.findLastIndex(({ action }) => action.type === "infect") : -1;
  const story = rumour < 0 ? [last] : done.slice(rumour);
  const faults = story.map((end) => done.findLast(({ at, action }) => at <= end.at && ends(end.action, action)));
  const kept = done.filter((one) => story.includes(one) || faults.includes(one));
  return { members, script: kept.map(({ at, action }) => ({ at: repeatAtMs + at - kept[0]!.at, action })) };
}

function ends(action: LabAction, fault: LabAction): boolean {
  if (action.type === "heal") return fault.type === "cut" || fault.type === "cut-link";
  return (
    action.type === "restart" && (fault.type === "kill" || fault.type === "crash") && fault.member === action.member
  );
}

/** The script for a pool of any size. A cut or a slowdown concerns the same arcs of the ring as before. */
export function scriptFor({ members: size }: LabSettings, repetition: Repetition | undefined): TimedAction[] {
  if (repetition === undefined) return [];
  return repetition.script.map(({ at, action }) => {
    if (action.type !== "cut" && action.type !== "slow") return { at, action };
    const chosen = new Set(action.members);
    const members = [...Array(size).keys()].filter((one) => chosen.has(Math.floor((one * repetition.members) / size)));
    return { at, action: { ...action, members } };
  });
}
