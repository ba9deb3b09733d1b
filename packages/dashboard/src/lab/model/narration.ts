/** Says in one or two sentences what happens in the pool. */
import { isEpidemic, type LabMode, type LabSettings, type Subject } from "@hearsay/experiments/lab/index";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";
import { tallyOf } from "./labels.ts";
import { countText, spanText, timeText } from "./text.ts";

interface Narration {
  readonly headline: string;
  readonly detail: string;
}

/** Whether the story follows a member that is dead indeed. */
export const isDeath = (subject: Subject): boolean => subject.kind === "member" && /killed|crashed/.test(subject.cause);

export function narrate(settings: LabSettings, { story, values }: Frame): Narration {
  if (values !== undefined) return ofKey(values);
  if (story === undefined) return ofRest(settings);
  switch (story.subject.kind) {
    case "rumour":
      return ofRumour(settings, story);
    case "join":
      return ofJoin(story, story.subject.member);
    case "pool":
      return ofPool(story, story.subject.cause);
    case "accused":
      return ofAccused(story, story.subject.slow.length);
    case "member":
      if (isDeath(story.subject)) return ofDeath(settings, story, story.subject.member);
      if (story.subject.cause === "accused") return ofFalseClaim(settings, story, story.subject.member);
      return ofReturn(settings, story, story.subject.member, story.subject.cause === "paused");
  }
}

function ofRest({ mode, members }: LabSettings): Narration {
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
  const shares = tallyOf(values).map(
    ([value, count]) => `${count} ${count === 1 ? "member reads" : "members read"} ${value}`,
  );
  return {
    headline: `${shares.join(", and ")}.`,
    detail: "Each member keeps the write with the latest timestamp.",
  };
}

function ofRumour(settings: LabSettings, story: StoryFrame): Narration {
  const { mode, fanout } = settings;
  const { audience, knows, milestones, theory, subject } = story;
  const source = subject.kind === "rumour" ? subject.member : 0;
  const planned = theory?.planned.all;
  const others = fanout === 1 ? "one random member" : `${fanout} random members`;
  if (milestones.all !== undefined) {
    const expected = planned === undefined ? "" : ` The expected time was ${spanText(settings, planned)}.`;
    const passed =
      mode === "pull"
        ? `Members without the rumour asked ${others} in each round.`
        : `Each member sent the rumour to ${others} at a time.`;
    return {
      headline: `All ${countText(audience)} members have the rumour after ${spanText(settings, milestones.all)}.`,
      detail: `${passed}${expected}`,
    };
  }
  const how =
    mode === "pull"
      ? `Every member without the rumour asks ${others} in each round.`
      : `Member ${source} sent the rumour to ${others}. Each receiver does the same.`;
  return { headline: `${countText(knows)} of ${countText(audience)} members have the rumour.`, detail: how };
}

function ofJoin({ knows, audience }: StoryFrame, member: number): Narration {
  return {
    headline: `${countText(knows)} of ${countText(audience)} others ${knows === 1 ? "lists" : "list"} member ${member}.`,
    detail: "The newcomer exchanges member lists with its seed. Gossip tells all other members.",
  };
}

/** How the others learn of a death without gossip. */
const spreading: Partial<Record<LabMode, string>> = {
  heartbeats: "Each member detects the missing heartbeats by itself.",
  central: "The master tells them.",
};

function ofDeath(settings: LabSettings, story: StoryFrame, member: number): Narration {
  const { audience, knows, suspects, milestones, theory } = story;
  if (milestones.all !== undefined) {
    const planned = theory?.planned.all;
    return {
      headline: `All ${countText(audience)} others know that member ${member} is dead, after ${timeText(milestones.all)}.`,
      detail: planned === undefined ? "" : `The expected time was ${timeText(planned)}.`,
    };
  }
  if (knows > 0) {
    return {
      headline: `Member ${member} is declared dead.`,
      detail: `${countText(knows)} of ${countText(audience)} others know. ${spreading[settings.mode] ?? "The message spreads like a rumour."}`,
    };
  }
  if (story.subject.kind === "member" && story.subject.cause === "crashed" && settings.crashReports) {
    const detail =
      "Its machine closes its connections and refuses new ones. Its watchers report that, and other members check it with a ping.";
    return { headline: `The process of member ${member} has crashed.`, detail };
  }
  if (suspects > 0) {
    return {
      headline: `${countText(suspects)} ${suspects === 1 ? "member suspects" : "members suspect"} member ${member}.`,
      detail: "A suspicion waits for some seconds: a member that is alive refutes it.",
    };
  }
  const waiting =
    settings.mode === "swim"
      ? "The next member that pings it gets no answer."
      : theory === undefined
        ? "The master would tell the others, but the master is dead."
        : "A member is declared dead after six missed heartbeats.";
  return { headline: `Member ${member} is dead. No other member knows it yet.`, detail: waiting };
}

function ofReturn({ mode }: LabSettings, story: StoryFrame, member: number, isPaused: boolean): Narration {
  const { knows, suspects, milestones } = story;
  if (knows > 0) {
    const headline = `${countText(knows)} ${knows === 1 ? "member lists" : "members list"} member ${member} as dead.`;
    const refutes =
      mode === "swim" ? "The member learns of the verdict, and refutes it." : "Its next heartbeat corrects this.";
    return { headline, detail: refutes };
  }
  if (suspects > 0) {
    return {
      headline: `${countText(suspects)} ${suspects === 1 ? "member suspects" : "members suspect"} member ${member}.`,
      detail: "The member is alive, and refutes the suspicion when it runs again.",
    };
  }
  if (milestones.clear !== undefined) {
    const reason =
      mode === "swim"
        ? "The refutation has a higher incarnation number than the suspicion."
        : "Its heartbeats arrive again.";
    return {
      headline: `Member ${member} is cleared: all others know that it is alive.`,
      detail: `The recovery took ${timeText(milestones.clear)}. ${reason}`,
    };
  }
  return {
    headline: isPaused ? `Member ${member} is paused and answers nothing.` : `Member ${member} is back.`,
    detail: isPaused ? "To the others, the pause looks like a death." : "The member joins the pool again.",
  };
}

function ofFalseClaim({ signedClaims }: LabSettings, story: StoryFrame, member: number): Narration {
  const { knows, suspects, milestones } = story;
  if (knows > 0) {
    return {
      headline: `${countText(knows)} ${knows === 1 ? "member lists" : "members list"} member ${member} as dead, although it is alive.`,
      detail: `These members accept the false claim, and pass it on. Member ${member} refutes the claim on receiving it.`,
    };
  }
  if (suspects > 0) {
    return {
      headline: `${countText(suspects)} ${suspects === 1 ? "member suspects" : "members suspect"} member ${member}.`,
      detail: "An unsigned verdict counts only as a suspicion, which the accused member refutes.",
    };
  }
  if (milestones.firstKnows !== undefined) {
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

function ofPool({ knows, suspects, audience, milestones }: StoryFrame, cause: "cut" | "link" | "healed"): Narration {
  if (cause === "link") {
    if (knows + suspects === 0) {
      return {
        headline: "One link is broken. No member is suspected.",
        detail: "All other links between the members still work.",
      };
    }
    return {
      headline: `${countText(knows + suspects)} ${knows + suspects === 1 ? "member suspects" : "members suspect"} a healthy member.`,
      detail: "The suspected member learns of the suspicion from the others, and refutes it.",
    };
  }
  if (cause === "healed") {
    if (knows + suspects === 0) {
      const time = milestones.clear === undefined ? "" : ` after ${timeText(milestones.clear)}`;
      return { headline: `The pool is whole again${time}.`, detail: "Every member lists every other one as alive." };
    }
    return {
      headline: "The network works again, and the two sides look for each other.",
      detail: `${countText(knows + suspects)} of ${countText(audience)} members still miss at least one other. One contact is enough to merge the lists.`,
    };
  }
  if (knows + suspects === 0) {
    return { headline: "The network is cut.", detail: "No member has noticed it yet." };
  }
  return {
    headline: `The network is cut. Each side ${knows === audience ? "has declared members dead" : "suspects the other one"}.`,
    detail: `${countText(knows)} of ${countText(audience)} members list at least one member of the other side as dead. Both sides go on working.`,
  };
}

function ofAccused({ knows, suspects, milestones }: StoryFrame, slow: number): Narration {
  const headline =
    knows > 0
      ? `${countText(knows)} healthy ${knows === 1 ? "member is" : "members are"} declared dead.`
      : suspects > 0
        ? `No healthy member is declared dead, but ${countText(suspects)} ${suspects === 1 ? "is" : "are"} suspected.`
        : milestones.firstSuspects === undefined
          ? "No healthy member is suspected."
          : "All healthy members are cleared.";
  return {
    headline,
    detail: `${slow} members are slow: they receive and answer everything late, and blame the others.`,
  };
}

/** The ring's large number, and what it counts. */
export function countOf(settings: LabSettings, story: StoryFrame | undefined): readonly [count: number, label: string] {
  if (story === undefined) return [settings.members, "members"];
  const { subject, knows, suspects } = story;
  if (subject.kind === "rumour" || isEpidemic(settings.mode))
    return [knows, knows === 1 ? "has the rumour" : "have the rumour"];
  if (subject.kind === "accused") return [knows, "wrongly declared dead"];
  const whom = subject.kind === "member" ? `member ${subject.member}` : "a living peer";
  const counted = (count: number, verb: string, rest: string) =>
    [count, `${verb}${count === 1 ? "s" : ""} ${rest}`] as const;
  if (subject.kind === "join") return counted(knows, "list", "the newcomer");
  if (knows === 0 && suspects > 0) return counted(suspects, "suspect", whom);
  return counted(knows, "list", `${whom} as dead`);
}
