/** Says in one or two sentences what happens in the pool. */
import {
  hasHearsayNodes,
  isDeath,
  type LabSettings,
  Process,
  Stage,
  type Subject,
} from "@hearsay/experiments/lab/index";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";
import { tallyOf } from "./labels.ts";
import { countText, listText, spanText, timeText } from "./text.ts";

interface Narration {
  readonly headline: string;
  readonly detail: string;
}

/** `1 member suspects`, `2 members suspect`. */
const membersThat = (count: number, singular: string, plural = singular.slice(0, -1)) =>
  count === 1 ? `1 member ${singular}` : `${countText(count)} members ${plural}`;

const whomOf = (subject: Subject) => (subject.kind === "member" ? `member ${subject.member}` : "a living peer");

/** More members with one fault are only counted. */
const mostNamed = 5;
const cutText = "The network is cut.";

/** The story, and after it the other faults of the pool. */
export function narrate(settings: LabSettings, frame: Frame): Narration {
  const { processes, story, values } = frame;
  const living = [...processes.keys()].filter((member) => processes[member] !== Process.dead);
  if (living.length < 2) {
    const headline = living.length === 0 ? "All members are down." : `All members but member ${living[0]} are down.`;
    return { headline, detail: "Gossip needs at least two members." };
  }
  const faults = faultsOf(frame);
  const { headline, detail } = values
    ? ofKey(values)
    : story
      ? ofStory(settings, frame, story)
      : ofRest(settings, frame, faults[0]);
  return { headline, detail: [detail, ...faults.filter((fault) => !headline.includes(fault))].join(" ").trim() };
}

/** One sentence for each kind of fault, without the members that the story follows. */
function faultsOf({ processes, sides, story }: Frame): string[] {
  const subject = story?.subject;
  const followed = subject?.kind === "member" ? [subject.member] : subject?.kind === "accused" ? subject.slow : [];
  const faults = sides.includes(1) ? [cutText] : [];
  for (const [process, state] of [
    [Process.dead, "down"],
    [Process.paused, "paused"],
  ] as const) {
    const members = [...processes.keys()].filter((one) => processes[one] === process && !followed.includes(one));
    if (members.length === 1) faults.push(`Member ${members[0]} is ${state}.`);
    else if (members.length > mostNamed) faults.push(`${countText(members.length)} members are ${state}.`);
    else if (members.length > 0) faults.push(`Members ${listText(members)} are ${state}.`);
  }
  return faults;
}

function ofStory(settings: LabSettings, frame: Frame, story: StoryFrame): Narration {
  const { subject, knows, forgot } = story;
  if (forgot > 0) {
    const others = knows > forgot ? ` ${membersThat(knows - forgot, "has", "have")} not done so yet.` : "";
    return {
      headline: `${membersThat(forgot, "has", "have")} forgotten ${whomOf(subject)}.`,
      detail: `Some time after a verdict, a member removes the dead peer from its list.${others}`,
    };
  }
  switch (subject.kind) {
    case "rumour":
      return ofRumour(settings, story, subject.member);
    case "join":
      return ofJoin(story, subject.member);
    case "pool":
      return subject.cause === "cut"
        ? ofCut(frame, story)
        : subject.cause === "link"
          ? ofLink(story)
          : ofHealing(frame, story);
    case "accused": {
      const slow = subject.slow.filter((member) => frame.processes[member] === Process.paused).length;
      const effect = "Slow members receive and answer everything late, and blame the others.";
      return { headline: accusedText(story), detail: `${membersThat(slow, "is", "are")} slow. ${effect}` };
    }
    case "member":
      if (isDeath(subject)) return ofDeath(settings, frame, story, subject.member);
      if (subject.cause === "accused") return ofFalseClaim(settings, story, subject.member);
      return ofReturn(settings, story, subject.member, frame.processes[subject.member] === Process.paused);
  }
}

/** @param fault only an epidemic has faults without a story */
function ofRest({ mode, members }: LabSettings, { reputations }: Frame, fault: string | undefined): Narration {
  if (fault) return { headline: fault, detail: "This protocol has no failure detector, and no rumour to spread yet." };
  const having = (stage: Stage) => reputations?.filter((one) => one === stage).length ?? 0;
  const accused = { knows: having(Stage.knows), suspects: having(Stage.suspects) };
  if (accused.knows + accused.suspects > 0) {
    return { headline: accusedText(accused), detail: "Lost messages make a healthy member look dead." };
  }
  const headline = `${countText(members)} members, and all is quiet.`;
  if (mode === "swim") {
    return { headline, detail: "Each second, every member pings a random peer to see whether it still answers." };
  }
  if (mode === "heartbeats") return { headline, detail: "Every member sends a heartbeat to every other one." };
  if (mode === "central") return { headline, detail: "Every member sends its heartbeats to the master, member 0." };
  const asks = "Every member asks others for rumours. There is none yet.";
  return { headline, detail: mode === "push" ? "No member has a rumour yet." : asks };
}

function ofKey(values: readonly string[]): Narration {
  const shares = tallyOf(values).map(([value, count]) => `${membersThat(count, "reads")} ${value}`);
  return { headline: `${shares.join(", and ")}.`, detail: "Each member keeps the write with the latest timestamp." };
}

function ofRumour(
  settings: LabSettings,
  { audience, knows, milestones, theory }: StoryFrame,
  source: number,
): Narration {
  const fanout = Math.min(settings.fanout, settings.members - 1);
  const others = fanout === 1 ? "one random member" : `${fanout} random members`;
  const how = hasHearsayNodes(settings)
    ? "Complete Hearsay nodes send a rumour along a broadcast tree, so the fan-out does not set its speed."
    : settings.mode === "pull"
      ? `Every member without the rumour asks ${others} in each round.`
      : `Member ${source} sends the rumour to ${others} at a time. Each receiver does the same.`;
  if (milestones.all === undefined) {
    return { headline: `${countText(knows)} of ${countText(audience)} members have the rumour.`, detail: how };
  }
  const planned = theory?.planned.all;
  return {
    headline: `All ${countText(audience)} members have the rumour after ${spanText(settings, milestones.all)}.`,
    detail: planned === undefined ? how : `${how} The expected time was ${spanText(settings, planned)}.`,
  };
}

function ofJoin({ knows, audience }: StoryFrame, member: number): Narration {
  return {
    headline: `${countText(knows)} of ${countText(audience)} others ${knows === 1 ? "lists" : "list"} member ${member}.`,
    detail: "The newcomer exchanges member lists with its seed. Gossip tells all other members.",
  };
}

function ofDeath(
  { mode, crashReports }: LabSettings,
  { processes }: Frame,
  story: StoryFrame,
  member: number,
): Narration {
  const { subject, audience, knows, suspects, milestones, theory } = story;
  const needsMaster = mode === "central" && member !== 0;
  const lacksMaster = needsMaster && processes[0] === Process.dead;
  if (milestones.all !== undefined) {
    const planned = theory?.planned.all;
    return {
      headline: `All ${countText(audience)} others know that member ${member} is dead, after ${timeText(milestones.all)}.`,
      detail: planned === undefined ? "" : `The expected time was ${timeText(planned)}.`,
    };
  }
  if (knows > 0) {
    const withoutGossip = needsMaster
      ? "Only the master can tell the rest."
      : "Each member detects the silence by itself.";
    return {
      headline: `Member ${member} is declared dead.`,
      detail: `${countText(knows)} of ${countText(audience)} others know. ${mode === "swim" ? "The message spreads like a rumour." : withoutGossip}`,
    };
  }
  if (subject.kind === "member" && subject.cause === "crashed" && crashReports) {
    const detail =
      "Its machine closes its connections and refuses new ones. Its watchers report that, and other members check it with a ping.";
    return { headline: `The process of member ${member} has crashed.`, detail };
  }
  if (suspects > 0) return ofSuspicion(story, "A suspicion waits for some seconds: a member that is alive refutes it.");
  const waiting =
    mode === "swim"
      ? "The next member that pings it gets no answer."
      : lacksMaster
        ? "Only the master could tell the others."
        : "A member is declared dead after six missed heartbeats.";
  return { headline: `Member ${member} is dead. No other member knows it yet.`, detail: waiting };
}

function ofSuspicion({ suspects, subject }: StoryFrame, detail: string): Narration {
  return { headline: `${membersThat(suspects, "suspects")} ${whomOf(subject)}.`, detail };
}

function ofReturn({ mode }: LabSettings, story: StoryFrame, member: number, isPaused: boolean): Narration {
  const { knows, suspects, milestones } = story;
  if (knows > 0) {
    const refutes =
      mode === "swim"
        ? "The member refutes the verdict when it learns of it."
        : "Its heartbeats correct this when they arrive.";
    return { headline: `${membersThat(knows, "lists")} member ${member} as dead.`, detail: refutes };
  }
  if (suspects > 0) return ofSuspicion(story, "The member is alive, and refutes the suspicion when it learns of it.");
  if (isPaused) {
    return {
      headline: `Member ${member} is paused and answers nothing.`,
      detail: "To the others, the pause looks like a death.",
    };
  }
  if (!milestones.clear) return { headline: `Member ${member} is back.`, detail: "No other member suspects it." };
  const reason =
    mode === "swim"
      ? "A refutation has a higher incarnation number than the suspicion."
      : "Its heartbeats arrive again.";
  return {
    headline: `Member ${member} is cleared: all others list it as alive.`,
    detail: `The recovery took ${timeText(milestones.clear)}. ${reason}`,
  };
}

function ofFalseClaim({ signedClaims }: LabSettings, story: StoryFrame, member: number): Narration {
  const { knows, suspects, milestones } = story;
  if (knows > 0) {
    return {
      headline: `${membersThat(knows, "lists")} member ${member} as dead, although it is alive.`,
      detail: `These members accept the false claim, and pass it on. Member ${member} refutes the claim on receiving it.`,
    };
  }
  if (suspects > 0)
    return ofSuspicion(story, "The claim counts only as a suspicion, which the accused member refutes.");
  if (milestones.clear !== undefined) {
    return {
      headline: `All members list member ${member} as alive again.`,
      detail: "The refutation has a higher incarnation number than the lie.",
    };
  }
  return {
    headline: `No member lists member ${member} as dead.`,
    detail: signedClaims
      ? "Only the member itself can sign a claim about itself, and this one had no signature."
      : "The false claim has not changed any member list.",
  };
}

function ofLink({ knows, suspects }: StoryFrame): Narration {
  if (knows + suspects === 0) {
    return {
      headline: "One link is broken. No member is suspected.",
      detail: "All other links between the members still work.",
    };
  }
  return {
    headline: `${membersThat(knows + suspects, "suspects")} a healthy member.`,
    detail: "The suspected member learns of the suspicion from the others, and refutes it.",
  };
}

function ofCut({ stages, sides }: Frame, { knows, suspects, audience }: StoryFrame): Narration {
  if (knows + suspects === 0) return { headline: cutText, detail: "No member suspects a living peer yet." };
  const onEachSide = (stage: Stage) => new Set(sides.filter((_, member) => stages[member]! >= stage)).size === 2;
  const detail = `${countText(knows)} of ${countText(audience)} members list at least one living peer as dead.`;
  if (onEachSide(Stage.knows)) {
    return {
      headline: `${cutText} Each side has declared members dead.`,
      detail: `${detail} Both sides go on working.`,
    };
  }
  return { headline: `${cutText} ${onEachSide(Stage.suspects) ? "Each" : "One"} side suspects living peers.`, detail };
}

function ofHealing({ processes }: Frame, { knows, suspects, audience, milestones }: StoryFrame): Narration {
  if (knows + suspects > 0) {
    return {
      headline: "The network works again, but the lists still differ.",
      detail: `${countText(knows + suspects)} of ${countText(audience)} members miss or suspect a living peer. After a cut, one contact is enough to merge the lists.`,
    };
  }
  const time = milestones.clear ? ` after ${timeText(milestones.clear)}` : "";
  return processes.includes(Process.dead)
    ? { headline: `The living members are one pool again${time}.`, detail: "They list each other as alive." }
    : { headline: `The pool is whole again${time}.`, detail: "Every member lists every other one as alive." };
}

function accusedText({ knows, suspects }: Pick<StoryFrame, "knows" | "suspects">): string {
  if (knows > 0) return `${countText(knows)} healthy ${knows === 1 ? "member is" : "members are"} declared dead.`;
  if (suspects === 0) return "No healthy member is suspected.";
  return `No healthy member is declared dead, but ${countText(suspects)} ${suspects === 1 ? "is" : "are"} suspected.`;
}

/** The ring's large number, and what it counts. */
export function countOf({ story, processes }: Frame): readonly [count: number, label: string] {
  if (story === undefined) return [processes.length, "members"];
  const { subject, knows, suspects, forgot } = story;
  const counted = (count: number, singular: string, plural: string, rest: string) =>
    [count, `${count === 1 ? singular : plural} ${rest}`] as const;
  if (subject.kind === "rumour") return counted(knows, "has", "have", "the rumour");
  if (subject.kind === "accused") return [knows, "wrongly declared dead"];
  if (subject.kind === "join") return counted(knows, "lists", "list", "the newcomer");
  if (forgot > 0) return counted(forgot, "has", "have", `forgotten ${whomOf(subject)}`);
  if (knows === 0 && suspects > 0) return counted(suspects, "suspects", "suspect", whomOf(subject));
  return counted(knows, "lists", "list", `${whomOf(subject)} as dead`);
}
