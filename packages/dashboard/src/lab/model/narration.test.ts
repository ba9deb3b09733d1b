import {
  defaultSettings,
  type LabMode,
  type LabSettings,
  Process,
  Stage,
  type Subject,
} from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import type { Frame, StoryFrame } from "../simulator/protocol.ts";
import { countOf, narrate } from "./narration.ts";

const member = (cause: Extract<Subject, { kind: "member" }>["cause"]): Subject => ({
  kind: "member",
  member: 7,
  cause,
});
const pool = (cause: Extract<Subject, { kind: "pool" }>["cause"]): Subject => ({ kind: "pool", cause });
const rumour: Subject = { kind: "rumour", member: 3 };
const accused: Subject = { kind: "accused", slow: [1, 2] };
const theory = { curve: [], planned: { all: 90 }, textbook: {} };

/** The headline, what the ring counts, and the detail. */
type Told = readonly [headline: string, count: string, detail: string];

function told(subject: Subject, story: Partial<StoryFrame>, settings: Partial<LabSettings> = {}): Told {
  const frame = { knows: 0, suspects: 0, forgot: 0, milestones: {}, theory: undefined, ...story };
  const whole: StoryFrame = {
    subject,
    startedAt: 0,
    audience: 2000,
    cost: { ms: 0, packets: 0, isFinal: false },
    curve: new Float64Array(),
    ...frame,
  };
  const all = { ...defaultSettings, ...settings };
  const shown = frameWith(whole);
  if (subject.kind === "accused") for (const one of subject.slow) shown.processes[one] = Process.paused;
  if ("cause" in subject && subject.cause === "paused" && !whole.milestones.clear) shown.processes[7] = Process.paused;
  // The members that know come first, and the sides of a cut alternate.
  shown.stages.fill(Stage.suspects, 0, whole.knows + whole.suspects).fill(Stage.knows, 0, whole.knows);
  if ("cause" in subject && subject.cause === "cut") shown.sides.set(shown.sides.map((_, one) => one % 2));
  const { headline, detail } = narrate(all, shown);
  return [headline, countOf(shown).join(" "), detail];
}

function frameWith(story: StoryFrame | undefined): Frame {
  const bytes = () => new Uint8Array(100);
  return { story, processes: bytes(), sides: bytes(), stages: bytes() } as Partial<Frame> as Frame;
}

const slow = "2 members are slow. Slow members receive and answer everything late, and blame the others.";
const spreads = "The message spreads like a rumour.";
const waits = "A suspicion waits for some seconds: a member that is alive refutes it.";
const notDead = "The member is alive, and refutes the suspicion when it learns of it.";
const noVerdict = "0 of 2,000 members list at least one living peer as dead.";
const objects = "These members accept the false claim, and pass it on. Member 7 refutes the claim on receiving it.";

test.each<[Subject, Partial<StoryFrame>, Partial<LabSettings>, Told]>([
  [
    rumour,
    { knows: 5 },
    {},
    [
      "5 of 2,000 members have the rumour.",
      "5 have the rumour",
      "Member 3 sends the rumour to 3 random members at a time. Each receiver does the same.",
    ],
  ],
  [
    rumour,
    { knows: 5 },
    { mode: "pull", fanout: 1 },
    [
      "5 of 2,000 members have the rumour.",
      "5 have the rumour",
      "Every member without the rumour asks one random member in each round.",
    ],
  ],
  [
    rumour,
    { knows: 2000, milestones: { all: 95 }, theory },
    {},
    [
      "All 2,000 members have the rumour after 95 ms.",
      "2000 have the rumour",
      "Member 3 sends the rumour to 3 random members at a time. Each receiver does the same. The expected time was 90 ms.",
    ],
  ],
  [
    rumour,
    { knows: 2000, milestones: { all: 1000 } },
    { mode: "pull" },
    [
      "All 2,000 members have the rumour after 5 rounds.",
      "2000 have the rumour",
      "Every member without the rumour asks 3 random members in each round.",
    ],
  ],
  [
    member("killed"),
    {},
    {},
    [
      "Member 7 is dead. No other member knows it yet.",
      "0 list member 7 as dead",
      "The next member that pings it gets no answer.",
    ],
  ],
  [
    member("killed"),
    { theory },
    { mode: "heartbeats" },
    [
      "Member 7 is dead. No other member knows it yet.",
      "0 list member 7 as dead",
      "A member is declared dead after six missed heartbeats.",
    ],
  ],
  [member("killed"), { suspects: 1 }, {}, ["1 member suspects member 7.", "1 suspects member 7", waits]],
  [member("killed"), { suspects: 2 }, {}, ["2 members suspect member 7.", "2 suspect member 7", waits]],
  [
    member("killed"),
    { knows: 3, suspects: 9 },
    {},
    ["Member 7 is declared dead.", "3 list member 7 as dead", `3 of 2,000 others know. ${spreads}`],
  ],
  [
    member("killed"),
    { knows: 3 },
    { mode: "heartbeats" },
    [
      "Member 7 is declared dead.",
      "3 list member 7 as dead",
      "3 of 2,000 others know. Each member detects the silence by itself.",
    ],
  ],
  [
    member("killed"),
    { knows: 3 },
    { mode: "central" },
    [
      "Member 7 is declared dead.",
      "3 list member 7 as dead",
      "3 of 2,000 others know. Only the master can tell the rest.",
    ],
  ],
  [
    member("killed"),
    { knows: 2000, milestones: { all: 4000 } },
    {},
    ["All 2,000 others know that member 7 is dead, after 4 s.", "2000 list member 7 as dead", ""],
  ],
  [
    member("paused"),
    {},
    {},
    [
      "Member 7 is paused and answers nothing.",
      "0 list member 7 as dead",
      "To the others, the pause looks like a death.",
    ],
  ],
  [member("restarted"), {}, {}, ["Member 7 is back.", "0 list member 7 as dead", "No other member suspects it."]],
  [member("paused"), { suspects: 1 }, {}, ["1 member suspects member 7.", "1 suspects member 7", notDead]],
  [
    member("paused"),
    { knows: 1 },
    {},
    [
      "1 member lists member 7 as dead.",
      "1 lists member 7 as dead",
      "The member refutes the verdict when it learns of it.",
    ],
  ],
  [
    member("paused"),
    { knows: 2 },
    { mode: "central" },
    ["2 members list member 7 as dead.", "2 list member 7 as dead", "Its heartbeats correct this when they arrive."],
  ],
  [
    member("paused"),
    { milestones: { clear: 5000 } },
    {},
    [
      "Member 7 is cleared: all others list it as alive.",
      "0 list member 7 as dead",
      "The recovery took 5 s. A refutation has a higher incarnation number than the suspicion.",
    ],
  ],
  [
    member("paused"),
    { milestones: { clear: 5000 } },
    { mode: "heartbeats" },
    [
      "Member 7 is cleared: all others list it as alive.",
      "0 list member 7 as dead",
      "The recovery took 5 s. Its heartbeats arrive again.",
    ],
  ],
  [
    member("accused"),
    {},
    {},
    [
      "No member lists member 7 as dead.",
      "0 list member 7 as dead",
      "The false claim has not changed any member list.",
    ],
  ],
  [
    member("accused"),
    {},
    { signedClaims: true },
    [
      "No member lists member 7 as dead.",
      "0 list member 7 as dead",
      "Only the member itself can sign a claim about itself, and this one had no signature.",
    ],
  ],
  [
    member("accused"),
    { knows: 1 },
    {},
    ["1 member lists member 7 as dead, although it is alive.", "1 lists member 7 as dead", objects],
  ],
  [
    member("accused"),
    { knows: 9 },
    {},
    ["9 members list member 7 as dead, although it is alive.", "9 list member 7 as dead", objects],
  ],
  [
    member("accused"),
    { suspects: 2 },
    { signedClaims: true },
    [
      "2 members suspect member 7.",
      "2 suspect member 7",
      "The claim counts only as a suspicion, which the accused member refutes.",
    ],
  ],
  [
    member("accused"),
    { milestones: { firstSuspects: 10, clear: 90 } },
    {},
    [
      "All members list member 7 as alive again.",
      "0 list member 7 as dead",
      "The refutation has a higher incarnation number than the lie.",
    ],
  ],
  [
    pool("link"),
    {},
    {},
    [
      "One link is broken. No member is suspected.",
      "0 list a living peer as dead",
      "All other links between the members still work.",
    ],
  ],
  [
    pool("link"),
    { suspects: 1 },
    {},
    [
      "1 member suspects a healthy member.",
      "1 suspects a living peer",
      "The suspected member learns of the suspicion from the others, and refutes it.",
    ],
  ],
  [
    pool("cut"),
    {},
    {},
    ["The network is cut.", "0 list a living peer as dead", "No member suspects a living peer yet."],
  ],
  [
    pool("cut"),
    { knows: 4, suspects: 5 },
    {},
    [
      "The network is cut. Each side has declared members dead.",
      "4 list a living peer as dead",
      "4 of 2,000 members list at least one living peer as dead. Both sides go on working.",
    ],
  ],
  [
    pool("cut"),
    { suspects: 1 },
    {},
    ["The network is cut. One side suspects living peers.", "1 suspects a living peer", noVerdict],
  ],
  [
    pool("cut"),
    { suspects: 2 },
    {},
    ["The network is cut. Each side suspects living peers.", "2 suspect a living peer", noVerdict],
  ],
  [
    pool("healed"),
    { knows: 4, suspects: 5 },
    {},
    [
      "The network works again, but the lists still differ.",
      "4 list a living peer as dead",
      "9 of 2,000 members miss or suspect a living peer. After a cut, one contact is enough to merge the lists.",
    ],
  ],
  [
    pool("healed"),
    { milestones: { clear: 2700 } },
    {},
    [
      "The pool is whole again after 2.7 s.",
      "0 list a living peer as dead",
      "Every member lists every other one as alive.",
    ],
  ],
  [accused, {}, {}, ["No healthy member is suspected.", "0 wrongly declared dead", slow]],
  [
    accused,
    { suspects: 1 },
    {},
    ["No healthy member is declared dead, but 1 is suspected.", "0 wrongly declared dead", slow],
  ],
  [accused, { knows: 2, suspects: 5 }, {}, ["2 healthy members are declared dead.", "2 wrongly declared dead", slow]],
  [
    accused,
    { milestones: { firstSuspects: 9 } },
    {},
    ["No healthy member is suspected.", "0 wrongly declared dead", slow],
  ],
])("%j %j %j", (subject, story, settings, expected) => {
  expect(told(subject, story, settings)).toEqual(expected);
});

test.each<[LabMode, string]>([
  ["swim", "Each second, every member pings a random peer to see whether it still answers."],
  ["heartbeats", "Every member sends a heartbeat to every other one."],
  ["central", "Every member sends its heartbeats to the master, member 0."],
  ["push", "No member has a rumour yet."],
  ["pull", "Every member asks others for rumours. There is none yet."],
  ["push-pull", "Every member asks others for rumours. There is none yet."],
])("a quiet pool with %s", (mode, detail) => {
  const settings = { ...defaultSettings, mode };
  expect(narrate(settings, frameWith(undefined))).toEqual({
    headline: "100 members, and all is quiet.",
    detail,
  });
  expect(countOf(frameWith(undefined))).toEqual([100, "members"]);
});
