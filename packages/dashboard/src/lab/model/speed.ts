/** How fast virtual time passes: slowly while news spreads, which takes a tenth of a second, and quickly while members wait. */
import { endOf, isDeath, isEpidemic, type LabSettings } from "@hearsay/experiments/lab/index";
import type { StoryFrame } from "../simulator/protocol.ts";

/** Real time for the spread of a piece of news, and for one round of an epidemic in rounds: ms. */
const spreadShownMs = 4500;
const roundShownMs = 1100;
/** Most of the members learn of a death or a refutation in this time: virtual ms. It is shown in `newsShownMs` of real time. */
const newsSpreadMs = 200;
const newsShownMs = 3500;

/** Virtual time per real time. */
export function autoSpeed(settings: LabSettings, now: number, story: StoryFrame | undefined): number {
  const { mode, intervalMs } = settings;
  if (isEpidemic(mode)) return intervalMs / roundShownMs;
  if (story === undefined) return 1;
  const { subject, milestones, theory, startedAt, knows, suspects } = story;
  const age = now - startedAt;
  const slow = newsSpreadMs / newsShownMs;
  // A broken link causes suspicions that are refuted within a tenth of a second.
  if (subject.kind === "pool" && subject.cause === "link") return knows + suspects > 0 ? slow : 2;
  if (subject.kind === "pool" || subject.kind === "accused") return milestones.clear === undefined ? 4 : 1;
  if (subject.kind === "rumour" || subject.kind === "join") {
    const spreadMs = theory?.planned.all ?? newsSpreadMs;
    return age < 2 * spreadMs ? spreadMs / spreadShownMs : 1;
  }
  // The news that a member is dead, or alive after all, spreads like a rumour.
  const news = isDeath(subject) ? milestones.firstKnows : milestones.firstClear;
  const isOver = milestones[endOf(subject)] !== undefined;
  // A crash and a lie have their effect within half a second.
  if (/crashed|accused/.test(subject.cause) && !isOver && age < 500) return 2 * slow;
  if (news !== undefined && !isOver && age - news < newsSpreadMs) return slow;
  return isOver ? 1 : 2;
}

/** `40 times slower than real time`. */
export function speedText(speed: number): string {
  if (speed > 0.95 && speed < 1.05) return "real time";
  const factor = speed < 1 ? 1 / speed : speed;
  return `${factor < 10 ? Number(factor.toFixed(1)) : Math.round(factor)} times ${speed < 1 ? "slower" : "faster"}`;
}
