/** What a visitor of the lab does to the pool, and the same as a command of a scenario. */
import type { Action } from "@hearsay/sim/scenario/scenario";
import { durationText, nodesText } from "@hearsay/sim/scenario/syntax";
import { isEpidemic, type LabMode } from "./settings.ts";

export type LabAction =
  /** Gives the member a rumour to spread. */
  | { readonly type: "infect"; readonly member: number }
  /** The machine of the member fails: it answers nothing any more. */
  | { readonly type: "kill"; readonly member: number }
  /** The process ends. Its machine closes its connections, and refuses new ones. */
  | { readonly type: "crash"; readonly member: number }
  | { readonly type: "restart"; readonly member: number }
  /** The newcomer of the setting `hasNewcomer` starts, and joins through the member `via`. */
  | { readonly type: "join"; readonly member: number; readonly via: number }
  /** Suspends the process. */
  | { readonly type: "pause"; readonly member: number; readonly ms: number }
  /** Delays all messages of these members while their timers run on. */
  | { readonly type: "slow"; readonly members: readonly number[]; readonly ms: number }
  /** Cuts the network between these members and all others. */
  | { readonly type: "cut"; readonly members: readonly number[] }
  /** Cuts the link between two members. */
  | { readonly type: "cut-link"; readonly members: readonly [number, number] }
  /** Member `by` falsely tells some others that the member is dead. An outdated message has an earlier `version`. */
  | { readonly type: "accuse"; readonly by: number; readonly member: number; readonly version?: number }
  /** The member writes the lab's shared key. Only complete Hearsay nodes have that key. */
  | { readonly type: "write"; readonly member: number; readonly value: string }
  | { readonly type: "heal" };

/** Whether the pools of a protocol can carry out this type of action. */
export function hasAction(mode: LabMode, type: LabAction["type"]): boolean {
  if (type === "infect" || type === "restart") return mode === "swim" || isEpidemic(mode);
  return mode === "swim" || ["kill", "crash", "pause", "cut", "heal"].includes(type);
}

/** The same action in a pool of another size. */
export function inPoolOf(size: number, action: LabAction): LabAction {
  if (action.type === "accuse") {
    const [by, member] = distinct(size, action.by, action.member);
    return { ...action, by, member };
  }
  if ("member" in action) return { ...action, member: memberOf(size, action.member) };
  if (action.type === "heal") return action;
  if (action.type === "cut-link") return { ...action, members: distinct(size, ...action.members) };
  const members = action.members.filter((member) => member < size);
  const isPart = members.length > 0 && members.length < size;
  return { ...action, members: isPart ? members : [...Array(size >> 1).keys()] };
}

/** A member that the pool lacks never becomes member 0, which can be the master. */
const memberOf = (size: number, member: number): number => (member < size ? member : member % size || size - 1);

function distinct(size: number, a: number, b: number): [number, number] {
  const first = a % size;
  const second = b % size;
  return [first, first === second ? (second + 1) % size : second];
}

/** What a scenario can repeat. */
export type ScenarioAction = Exclude<LabAction, { readonly type: "accuse" | "write" }>;

/** The text of every rumour: the scenario's command needs none, but a named one is easier to find in a transcript. */
const rumour = "rumour";

export function scenarioAction(action: ScenarioAction): Action {
  switch (action.type) {
    case "infect":
      return { type: "broadcast", from: action.member, text: rumour };
    case "kill":
    case "crash":
      return { type: "crash", host: action.type === "kill", nodes: [action.member], overMs: 0 };
    case "restart":
      return { type: "restart", nodes: [action.member], memory: true, overMs: 0, downMs: 0 };
    case "join":
      return { type: "join", nodes: [action.member], via: action.via, overMs: 0 };
    case "pause":
      return { type: "stall", nodes: [action.member], ms: action.ms, repeat: undefined };
    case "slow":
      return { type: "block", nodes: action.members, ms: action.ms, repeat: undefined };
    case "cut":
      return { type: "partition", groups: [action.members] };
    case "cut-link": {
      const [from, to] = action.members;
      return { type: "cut", link: { from: [from], to: [to], both: true } };
    }
    case "heal":
      return { type: "heal" };
  }
}

export function scenarioLine(action: ScenarioAction): string {
  switch (action.type) {
    case "infect":
      return `broadcast from ${action.member} ${rumour}`;
    case "kill":
      return `crash host ${action.member}`;
    case "crash":
      return `crash ${action.member}`;
    case "restart":
      return `restart ${action.member} with memory`;
    case "join":
      return `join ${action.member} via ${action.via}`;
    case "pause":
      return `stall ${action.member} ${durationText(action.ms)}`;
    case "slow":
      return `block ${nodesText(action.members, action.members.length)} ${durationText(action.ms)}`;
    case "cut":
      return `partition ${nodesText(action.members, action.members.length)}`;
    case "cut-link":
      return `cut ${action.members[0]} <> ${action.members[1]}`;
    case "heal":
      return "heal";
  }
}
