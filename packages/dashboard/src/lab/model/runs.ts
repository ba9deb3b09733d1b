/** A run is a story with the settings of its pool. The lab compares the present run with a run of an earlier pool. */
import { isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";
import type { StoryFrame } from "../simulator/protocol.ts";
import { countText, spanText, timeText } from "./text.ts";

export interface Run {
  readonly settings: LabSettings;
  readonly story: StoryFrame;
}

export interface Runs {
  readonly run: Run;
  readonly previous: Run | undefined;
}

/** Whether two runs follow the same kind of action. */
export function isComparable(a: Run, b: Run): boolean {
  const actionOf = ({ story: { subject } }: Run) => ("cause" in subject ? subject.cause : subject.kind);
  return actionOf(a) === actionOf(b);
}

/** An unfinished run does not replace the previous one, because arrow keys start a run at each value that they pass. */
export function runToKeep({ run, previous }: Runs): Run {
  return previous && !run.story.cost.isFinal ? previous : run;
}

/** The settings in which a run differs from another one: `fan-out 6`. */
export function differenceText(run: Run, other: Run): string {
  const others = settingTexts(other.settings);
  const differences = settingTexts(run.settings).filter((text) => !others.includes(text));
  return differences.join(", ") || "same settings";
}

function settingTexts(settings: LabSettings): string[] {
  const { mode, members, fanout, intervalMs, loss, seed } = settings;
  const onOrOff = (isOn: boolean) => (isOn ? "on" : "off");
  return [
    mode === "swim" ? "SWIM" : mode === "central" ? "master" : mode,
    `${countText(members)} members`,
    `fan-out ${fanout}`,
    `interval ${timeText(intervalMs)}`,
    `${Math.round(100 * loss)} % lost`,
    `Lifeguard ${onOrOff(settings.lifeguard)}`,
    `indirect pings ${onOrOff(settings.indirectPings > 0)}`,
    `signed claims ${onOrOff(settings.signedClaims)}`,
    `crash reports ${onOrOff(settings.crashReports)}`,
    `random seed ${seed}`,
  ];
}

/** The common unit of time: rounds if both runs have rounds of the same length, and otherwise seconds. */
export function timeUnitOf({ run, previous = run }: Runs): { name: string; ms: number; text(ms: number): string } {
  const { intervalMs } = run.settings;
  const hasRounds = ({ settings }: Run) => isEpidemic(settings.mode) && settings.intervalMs === intervalMs;
  return hasRounds(run) && hasRounds(previous)
    ? { name: "round", ms: intervalMs, text: (ms) => spanText(run.settings, ms) }
    : { name: "second", ms: 1000, text: timeText };
}
