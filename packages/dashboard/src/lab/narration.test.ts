import { defaultSettings, type LabMode, type LabSettings, type Subject } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import { countOf, narrate } from "./narration.ts";
import type { Frame, StoryFrame } from "./protocol.ts";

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
  const frame = { knows: 0, suspects: 0, milestones: {}, theory: undefined, ...story };
  const whole: StoryFrame = { id: 1, subject, startedAt: 0, audience: 2000, curve: new Float64Array(), ...frame };
  const all = { ...defaultSettings, ...settings };
  const { headline, detail } = narrate(all, { story: whole } as Frame);
  return [headline, countOf(all, whole).join(" "), detail];
}

const slow = "2 members are slow: they receive and answer everything late, and blame the others.";
const spreads = "The message spreads like a rumour.";
const waits = "A suspicion waits for some seconds: a member that is alive refutes it.";
const notDead = "It is not dead. When it runs again, it learns of the suspicion and refutes it.";
const objects = "They believe what another member has said, and pass it on. Member 7 objects when it learns of this.";

test.each<[Subject, Partial<StoryFrame>, Partial<LabSettings>, Told]>([
  [
    rumour,
    { knows: 5 },
    {},
    [
      "5 of 2,000 members have the rumour.",
      "5 have the rumour",
      "Member 3 sent it to 3 random members. Each of them does the same.",
    ],
  ],
  [
    rumour,
    { knows: 5 },
    { mode: "pull", fanout: 1 },
    [
      "5 of 2,000 members have the rumour.",
      "5 have the rumour",
      "Every member without it asks one random member in each round.",
    ],
  ],
  [
    rumour,
    { knows: 2000, milestones: { all: 95 }, theory },
    {},
    [
      "All 2,000 members have the rumour after 95 ms.",
      "2000 have the rumour",
      "Each member sent it to 3 random members at a time. The expected time was 90 ms.",
    ],
  ],
  [
    rumour,
    { knows: 2000, milestones: { all: 1000 } },
    { mode: "pull" },
    [
      "All 2,000 members have the rumour after 5 rounds.",
      "2000 have the rumour",
      "Members without it asked 3 random members in each round.",
    ],
  ],
  [
    member("killed"),
    {},
    {},
    [
      "Member 7 is dead. No other member knows it yet.",
      "0 hold it dead",
      "The next member that pings it gets no answer.",
    ],
  ],
  [
    member("killed"),
    { theory },
    { mode: "heartbeats" },
    [
      "Member 7 is dead. No other member knows it yet.",
      "0 hold it dead",
      "Its heartbeats stay away. After six of them it counts as dead.",
    ],
  ],
  [member("killed"), { suspects: 1 }, {}, ["1 member suspects member 7.", "1 suspects it", waits]],
  [member("killed"), { suspects: 2 }, {}, ["2 members suspect member 7.", "2 suspect it", waits]],
  [
    member("killed"),
    { knows: 3, suspects: 9 },
    {},
    ["Member 7 is declared dead.", "3 hold it dead", `3 of 2,000 others know. ${spreads}`],
  ],
  [
    member("killed"),
    { knows: 3 },
    { mode: "heartbeats" },
    [
      "Member 7 is declared dead.",
      "3 hold it dead",
      "3 of 2,000 others know. Each of them misses its heartbeats for itself.",
    ],
  ],
  [
    member("killed"),
    { knows: 3 },
    { mode: "central" },
    ["Member 7 is declared dead.", "3 hold it dead", "3 of 2,000 others know. The master tells them."],
  ],
  [
    member("killed"),
    { knows: 2000, milestones: { all: 4000 } },
    {},
    ["All 2,000 others know that member 7 is dead, after 4 s.", "2000 hold it dead", ""],
  ],
  [
    member("paused"),
    {},
    {},
    ["Member 7 is paused and answers nothing.", "0 hold it dead", "To the others, this looks like a death."],
  ],
  [member("restarted"), {}, {}, ["Member 7 is back.", "0 hold it dead", "It joins the pool again."]],
  [member("paused"), { suspects: 1 }, {}, ["1 member suspects member 7.", "1 suspects it", notDead]],
  [
    member("paused"),
    { knows: 1 },
    {},
    ["1 member holds member 7 dead.", "1 holds it dead", "It learns of this, and says that it is alive."],
  ],
  [
    member("paused"),
    { knows: 2 },
    { mode: "central" },
    ["2 members hold member 7 dead.", "2 hold it dead", "Its next heartbeat corrects this."],
  ],
  [
    member("paused"),
    { milestones: { clear: 5000 } },
    {},
    [
      "Member 7 is cleared: all others know that it is alive.",
      "0 hold it dead",
      "It took 5 s. The refutation has a higher incarnation number than the suspicion.",
    ],
  ],
  [
    member("paused"),
    { milestones: { clear: 5000 } },
    { mode: "heartbeats" },
    [
      "Member 7 is cleared: all others know that it is alive.",
      "0 hold it dead",
      "It took 5 s. Its heartbeats arrive again.",
    ],
  ],
  [member("accused"), {}, {}, ["No member holds member 7 dead.", "0 hold it dead", "The false claim is on its way."]],
  [
    member("accused"),
    {},
    { signedClaims: true },
    [
      "No member holds member 7 dead.",
      "0 hold it dead",
      "Only the member itself can sign a claim about itself, and this one had no signature.",
    ],
  ],
  [member("accused"), { knows: 1 }, {}, ["1 member holds member 7 dead. It is alive.", "1 holds it dead", objects]],
  [member("accused"), { knows: 9 }, {}, ["9 members hold member 7 dead. It is alive.", "9 hold it dead", objects]],
  [
    member("accused"),
    { suspects: 2 },
    { signedClaims: true },
    [
      "2 members suspect member 7.",
      "2 suspect it",
      "Without its signature, they do not believe that it is dead. They ask it, and it answers.",
    ],
  ],
  [
    member("accused"),
    { milestones: { firstKnows: 10 } },
    {},
    [
      "All members list member 7 as alive again.",
      "0 hold it dead",
      "Its objection has a higher incarnation number than the lie.",
    ],
  ],
  [
    pool("link"),
    {},
    {},
    [
      "One link is broken. No member is suspected.",
      "0 hold one dead",
      "All other ways between the members still work.",
    ],
  ],
  [
    pool("link"),
    { suspects: 1 },
    {},
    [
      "1 member suspects a healthy member.",
      "1 suspects a member",
      "It learns of the suspicion from the others, and refutes it.",
    ],
  ],
  [pool("cut"), {}, {}, ["The network is cut.", "0 hold one dead", "No member has noticed it yet."]],
  [
    pool("cut"),
    { knows: 4, suspects: 5 },
    {},
    [
      "The network is cut. Each side suspects the other one.",
      "4 hold one dead",
      "4 of 2,000 members have given up at least one member of the other side. Both sides go on working.",
    ],
  ],
  [
    pool("healed"),
    { knows: 4, suspects: 5 },
    {},
    [
      "The network works again, and the two sides look for each other.",
      "4 hold one dead",
      "9 of 2,000 members still miss at least one other. One contact is enough to merge the lists.",
    ],
  ],
  [
    pool("healed"),
    { milestones: { clear: 2700 } },
    {},
    ["The pool is whole again after 2.7 s.", "0 hold one dead", "Every member lists every other one as alive."],
  ],
  [accused, {}, {}, ["No healthy member is suspected.", "0 wrongly suspected", slow]],
  [accused, { suspects: 1 }, {}, ["1 healthy member is suspected.", "1 wrongly suspected", slow]],
  [accused, { knows: 2, suspects: 5 }, {}, ["2 healthy members are held dead.", "2 wrongly held dead", slow]],
  [
    accused,
    { milestones: { firstSuspects: 9 } },
    {},
    ["All healthy members are cleared.", "0 wrongly suspected", slow],
  ],
])("%j %j %j", (subject, story, settings, expected) => {
  expect(told(subject, story, settings)).toEqual(expected);
});

test.each<[LabMode, string]>([
  ["swim", "Each second, every member pings a random other one to see whether it still answers."],
  ["heartbeats", "Every member sends a heartbeat to every other one."],
  ["central", "Every member sends its heartbeats to the master, member 0."],
  ["push", "No member has a rumour yet."],
  ["pull", "Every member asks others for rumours. There is none yet."],
  ["push-pull", "Every member asks others for rumours. There is none yet."],
])("a quiet pool with %s", (mode, detail) => {
  const settings = { ...defaultSettings, mode };
  expect(narrate(settings, { story: undefined } as Frame)).toEqual({
    headline: "100 members, and all is quiet.",
    detail,
  });
  expect(countOf(settings, undefined)).toEqual([100, "members"]);
});
