/** The actions of the visitor: what each does to which member, and when it is possible. */
import {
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
  /** Undefined if it is not possible now; then `hint` says why. */
  readonly action: (() => LabAction) | undefined;
}

/** @param selected the member to act on; without one, a random running member */
export function offerOf(verb: Verb, settings: LabSettings, frame: Frame, selected: number | undefined): Offer {
  const { mode, members } = settings;
  const target = selected === undefined ? "a member" : String(selected);
  const isDead = selected !== undefined && frame.processes[selected] === Process.dead;
  const member = () => selected ?? randomRunning(frame);
  switch (verb) {
    case "infect": {
      const carries = mode === "swim" || isEpidemic(mode);
      const hint = !carries ? "only with gossip" : isDead ? "the member is dead" : "with a rumour";
      const can = carries && !isDead;
      return offer("infect", `Infect ${target}`, hint, can && (() => ({ type: "infect", member: member() })));
    }
    case "kill":
      if (isDead) {
        const can = mode === "swim" || isEpidemic(mode);
        const hint = can ? "and join again" : "only with gossip";
        return offer("restart", `Restart ${target}`, hint, can && (() => ({ type: "restart", member: member() })));
      }
      return offer("kill", `Lose ${named("machine", selected)}`, "it falls silent", () => ({
        type: "kill",
        member: member(),
      }));
    case "crash": {
      const size = Math.min(members, mostHearsayNodes);
      const effect = settings.crashReports ? "its machine stays up" : `in a new pool of ${size}`;
      const hint = mode !== "swim" ? "only with SWIM" : isDead ? "the member is dead" : effect;
      const can = mode === "swim" && !isDead;
      // The new pool may lack the selected member.
      const label = `Crash ${named("process", selected !== undefined && selected < size ? selected : undefined)}`;
      return offer("crash", label, hint, can && (() => ({ type: "crash", member: member() % size })));
    }
    case "pause": {
      const ms = pauseMs(settings);
      const hint = isDead ? "the member is dead" : `for ${spanText(settings, ms)}`;
      return offer("pause", `Pause ${target}`, hint, !isDead && (() => ({ type: "pause", member: member(), ms })));
    }
    case "cut": {
      const half = Array.from({ length: Math.floor(members / 2) }, (_, i) => i);
      return offer("cut", "Cut", "the network in two", () => ({ type: "cut", members: half }));
    }
    case "heal":
      return offer("heal", "Heal", "the network", isCut(frame) && (() => ({ type: "heal" })));
  }
}

/** "a machine", or "machine 7". A phone shows no hints, so a label must say what fails. */
function named(noun: string, member: number | undefined): string {
  return member === undefined ? `a ${noun}` : `${noun} ${member}`;
}

function offer(icon: IconName, label: string, hint: string, action: (() => LabAction) | false): Offer {
  return { icon, label, hint, action: action || undefined };
}

/** Long enough for a suspicion, and with SWIM too short for a verdict. */
function pauseMs({ mode, members, intervalMs }: LabSettings): number {
  if (mode === "swim") return Math.round(3000 + 1500 * Math.log10(members));
  return isEpidemic(mode) ? 5 * intervalMs : 9 * intervalMs;
}

function randomRunning({ processes }: Frame): number {
  const running = [...processes.keys()].filter((member) => processes[member] === Process.runs);
  return running[Math.floor(Math.random() * running.length)] ?? 0;
}
