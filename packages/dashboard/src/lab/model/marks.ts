/** The subjects of the picture: the members and links that the actions and the texts name. */
import { type LabAction, type LabSettings, Process, Stage, type Subject } from "@hearsay/experiments/lab/index";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";

export interface Marks {
  /** Members whose numbers are drawn, the most important first, each with a word for its role or an empty text. */
  readonly roles: ReadonlyMap<number, string>;
  readonly brokenLinks: readonly (readonly [number, number])[];
  /** The paths of indirect pings: sender, helper and target. Also the connection from a newcomer to its seed. */
  readonly detours: readonly (readonly number[])[];
}

/** What the stages `knows`, `suspects` and `forgot` mean in each kind of story. */
export const stageWords: Readonly<Record<Subject["kind"], readonly string[]>> = {
  rumour: ["has the rumour"],
  join: ["lists the newcomer"],
  member: ["lists the member as dead", "suspects the member", "has forgotten the member"],
  pool: ["lists a living peer as dead", "suspects a living peer", "has forgotten a living peer"],
  accused: ["healthy, but declared dead", "healthy, but suspected"],
};

/** Members that know have the colour of the messages that told them. */
export function knowsColour(story: StoryFrame | undefined): "informed" | "refuted" | "dead" {
  const kind = story?.subject.kind;
  return kind === "rumour" ? "informed" : kind === "join" ? "refuted" : "dead";
}

/** Whether the story follows plain news, without suspicions and verdicts. */
export const isNews = ({ kind }: Subject): boolean => kind === "rumour" || kind === "join";

const roleWords: Partial<Record<LabAction["type"], string>> = {
  join: "newcomer",
  kill: "machine lost",
  crash: "crashed",
  pause: "was paused",
  accuse: "accused",
};
/** Only the members of so many latest actions are named. */
const mostActions = 4;

export function marksOf({ mode }: LabSettings, { script, now, story, goal, processes }: Frame): Marks {
  const done = script.flatMap(({ at, action }) => (at <= now ? action : []));
  const links = done.slice(done.findLastIndex(({ type }) => type === "heal") + 1);
  const brokenLinks = links.flatMap((action) => (action.type === "cut-link" ? [action.members] : []));
  const roles = new Map<number, string>();
  const name = (member: number | undefined, role = "") =>
    member === undefined || roles.has(member) || roles.set(member, role);
  const isPaused = (member: number) => processes[member] === Process.paused;
  if (mode === "central") name(0, "master");
  for (const action of done.slice(-mostActions).reverse()) {
    if (action.type === "write") name(action.member, `wrote ${action.value}`);
    else if ("member" in action) name(action.member, isPaused(action.member) ? "paused" : roleWords[action.type]);
    if (action.type === "accuse") name(action.by, action.version === undefined ? "lies" : `sent v${action.version}`);
    if (action.type === "join") name(action.via, "seed");
    if (action.type === "slow")
      for (const member of action.members) name(member, isPaused(member) ? "slow" : "was slow");
  }
  const { by, helpers = [] } = goal?.relay ?? {};
  name(by, "gets no ack");
  // In a tour, the text names the first member that suspects, and the first one that declares a death.
  if (goal && story?.knows === 1) name(story.firstBy?.[Stage.knows]);
  else if (goal && story?.suspects === 1) name(story.firstBy?.[Stage.suspects]);
  for (const member of [...brokenLinks.flat(), ...helpers]) name(member);
  if (story?.subject.kind === "join" && !story.cost.isFinal) {
    return { roles, brokenLinks, detours: [[story.subject.member, story.subject.via]] };
  }
  const target = story?.subject.kind === "member" ? story.subject.member : brokenLinks.flat().find((end) => end !== by);
  return { roles, brokenLinks, detours: target === undefined ? [] : helpers.map((helper) => [by!, helper, target]) };
}

/** Whether the network, or one link of it, is cut and not yet healed. */
export function isCut({ script, now }: Pick<Frame, "script" | "now">): boolean {
  const last = script.findLast(({ at, action }) => at <= now && /^(cut|cut-link|heal)$/.test(action.type));
  return last !== undefined && last.action.type !== "heal";
}
