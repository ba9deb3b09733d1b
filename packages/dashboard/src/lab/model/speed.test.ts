import { defaultSettings, type LabMode, type Subject } from "@hearsay/experiments/lab/index";
import { expect, test } from "vitest";
import type { StoryFrame } from "../simulator/protocol.ts";
import { autoSpeed, speedText } from "./speed.ts";
import { spanText, timeText } from "./text.ts";

const story = (subject: Subject, more: Partial<StoryFrame> = {}): StoryFrame => ({
  subject,
  startedAt: 1000,
  audience: 9,
  knows: 0,
  suspects: 0,
  forgot: 0,
  milestones: {},
  cost: { ms: 0, packets: 0, isFinal: false },
  curve: new Float64Array(),
  theory: undefined,
  ...more,
});
const rumour: Subject = { kind: "rumour", member: 0 };
const killed: Subject = { kind: "member", member: 1, cause: "killed" };
const paused: Subject = { kind: "member", member: 1, cause: "paused" };
const link: Subject = { kind: "pool", cause: "link" };
const cut: Subject = { kind: "pool", cause: "cut" };
const planned = { curve: [], planned: { all: 90 }, textbook: {} };

test.each<[string, LabMode, age: number, StoryFrame | undefined, speed: string]>([
  ["a round of an epidemic takes 1.1 s", "push", 0, undefined, "5.5 times slower"],
  ["a quiet pool", "swim", 0, undefined, "real time"],
  ["a rumour spreads in 4.5 s", "swim", 100, story(rumour, { theory: planned }), "50 times slower"],
  ["a rumour has spread", "swim", 180, story(rumour, { theory: planned }), "real time"],
  ["no member has noticed a death", "swim", 100, story(killed), "2 times faster"],
  ["the news of a death", "swim", 5100, story(killed, { milestones: { firstKnows: 5000 } }), "18 times slower"],
  ["old news", "swim", 5200, story(killed, { milestones: { firstKnows: 5000 } }), "2 times faster"],
  ["all know", "swim", 5100, story(killed, { milestones: { firstKnows: 5000, all: 5050 } }), "real time"],
  ["a pause is noticed", "swim", 2100, story(paused, { milestones: { firstKnows: 2000 } }), "2 times faster"],
  ["a refutation", "swim", 5100, story(paused, { milestones: { firstClear: 5000 } }), "18 times slower"],
  ["all cleared", "swim", 5100, story(paused, { milestones: { firstClear: 5000, clear: 5050 } }), "real time"],
  ["a broken link", "swim", 100, story(link), "2 times faster"],
  ["a broken link is noticed", "swim", 100, story(link, { suspects: 1 }), "18 times slower"],
  ["a partition", "swim", 100, story(cut), "4 times faster"],
  ["a healed pool", "swim", 100, story(cut, { milestones: { clear: 90 } }), "real time"],
])("%s", (_, mode, age, frame, expected) => {
  expect(speedText(autoSpeed({ ...defaultSettings, mode }, 1000 + age, frame))).toBe(expected);
});

test("times as text", () => {
  const times = [0, 0.42, 9.9, 97.4, 999.4, 999.5, 1840, 99_900, 119_700, 125_000].map(timeText);
  expect(times).toEqual([
    "0 ms",
    "0.4 ms",
    "9.9 ms",
    "97 ms",
    "999 ms",
    "1 s",
    "1.8 s",
    "99.9 s",
    "2 min 0 s",
    "2 min 5 s",
  ]);
  const rounds = { ...defaultSettings, mode: "pull", intervalMs: 200 } as const;
  expect([200, 1500].map((ms) => spanText(rounds, ms))).toEqual(["1 round", "7.5 rounds"]);
  expect(spanText(defaultSettings, 200)).toBe("200 ms");
});
