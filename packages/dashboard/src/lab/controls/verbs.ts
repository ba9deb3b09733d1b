/** The actions of the visitor: what each does to which member, and when it is possible. */
import {
  hasAction,
  isEpidemic,
  type LabAction,
  type LabSettings,
  mostHearsayNodes,
  Process,
} from "@hearsay/experiments/lab/index";
import { isCut } from "../model/marks.ts";
import { spanText } from "../model/text.ts";
import type { Frame } from "../simulator/protocol.ts";
import type { IconName } from "./icons.tsx";

export type Verb = "infect" | "kill" | "crash" | "pause" | "cut" | "heal";
/** In the order in which a visitor meets the subjects. */
export const verbs: readonly Verb[] = ["infect", "kill", "crash", "pause", "cut", "heal"];

interface Offer {
  readonly label: string;
  readonly hint: string;
  readonly icon: IconName;
  /** The visitor must agree to this first. */
  readonly question?: string;
  /** Undefined if it is not possible now; then `hint` says why. */
  readonly action: (() => LabAction) | undefined;
}

/** @param selected the member to act on; without one, a random running member */
export function offerOf(verb: Verb, settings: LabSettings, frame: Frame, selected: number | undefined): Offer {
  const { mode, members } = settings;
  const target = selected === undefined ? "a member" : String(selected);
  const isDead = selected !== undefined && frame.processes[selected] === Process.dead;
  const running = [...frame.processes.keys()].filter((one) => frame.processes[one] === Process.runs);
  const noMember = selected === undefined ? running.length === 0 && "no member runs" : isDead && "the member is dead";
  const member = () => selected ?? running[randomBelow(running.length)]!;
  const noGossip = !hasAction(mode, "infect") && "only with gossip";
  switch (verb) {
    case "infect":
      return offer("infect", `Infect ${target}`, "with a rumour", noGossip || noMember, () => ({
        type: "infect",
        member: member(),
      }));
    case "kill":
      return isDead
        ? offer("restart", `Restart ${target}`, "and join again", noGossip, () => ({
            type: "restart",
            member: member(),
          }))
        : offer("kill", `Lose ${named("machine", selected)}`, "it falls silent", noMember, () => ({
            type: "kill",
            member: member(),
          }));
    case "crash": {
      const obstacle = mode === "swim" ? noMember : "only with SWIM";
      const label = `Crash ${named("process", selected)}`;
      const crash = () => ({ type: "crash", member: member() }) as const;
      if (settings.crashReports) return offer("crash", label, "its machine stays up", obstacle, crash);
      const size = Math.min(members, mostHearsayNodes);
      const hint = `in a new pool of ${size}`;
      const crashAny = () => ({ type: "crash", member: randomBelow(size) }) as const;
      if (members === size || (selected ?? size) < size) return offer("crash", label, hint, obstacle, crash);
      const ofAny = offer("crash", "Crash a process", hint, obstacle, crashAny);
      const question = `A crash needs a new pool of ${size} members, which has no member ${selected}. Crash a random member of that pool?`;
      return selected === undefined ? ofAny : { ...ofAny, question };
    }
    case "pause": {
      const ms = pauseMs(settings);
      const hint = `for ${spanText(settings, ms)}`;
      return offer("pause", `Pause ${target}`, hint, noMember, () => ({ type: "pause", member: member(), ms }));
    }
    case "cut": {
      const half = Array.from({ length: Math.floor(members / 2) }, (_, i) => i);
      return offer("cut", "Cut", "the network in two", false, () => ({ type: "cut", members: half }));
    }
    case "heal":
      return offer("heal", "Heal", "the network", !isCut(frame) && "after a cut", () => ({ type: "heal" }));
  }
}

const randomBelow = (count: number): number => Math.floor(Math.random() * count);

/** "a machine", or "machine 7". A phone shows no hints, so a label must say what fails. */
function named(noun: string, member: number | undefined): string {
  return member === undefined ? `a ${noun}` : `${noun} ${member}`;
}

/** @param obstacle replaces the hint if the action is not possible now */
function offer(icon: IconName, label: string, hint: string, obstacle: string | false, action: () => LabAction): Offer {
  return { icon, label, hint: obstacle || hint, action: obstacle ? undefined : action };
}

/** Nearly always long enough for a suspicion, and with SWIM too short for a verdict. */
function pauseMs({ mode, members, intervalMs }: LabSettings): number {
  if (mode === "swim") return Math.round(3000 + 1500 * Math.log10(members));
  return isEpidemic(mode) ? 5 * intervalMs : 9 * intervalMs;
}
