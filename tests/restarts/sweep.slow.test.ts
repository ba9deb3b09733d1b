/** The short form of the restart sweep, which plays each story once. `whole-sweep.ts` has the long form. */
import { test } from "vitest";
import { dataStories } from "./data-stories.ts";
import { fleetStories } from "./fleet-stories.ts";
import { messageStories } from "./message-stories.ts";
import { ownerStories } from "./owner-stories.ts";
import { play, type Restart, titleOf } from "./sweep.ts";

const stories = { ...dataStories, ...messageStories, ...ownerStories, ...fleetStories };

/** The stories take turns with these restarts. */
const samples: Restart[] = [
  { setUp: "no files", ending: "kill", instant: 9, gapMs: 0 },
  { setUp: "state files", ending: "leave", instant: 6, gapMs: 1000 },
  { setUp: "signed claims", ending: "power cut", instant: 3, gapMs: 300 },
];

/** The restarts that have found a fault. Each replaces the sample of its story. */
const found: Partial<Record<keyof typeof stories, Restart>> = {
  "the heir of keys": { setUp: "no files", ending: "kill", instant: 8, gapMs: 0 },
  "the heir of counters": { setUp: "no files", ending: "power cut", instant: 4, gapMs: 300 },
  "the heir in another zone": { setUp: "state files", ending: "kill", instant: 7, gapMs: 0 },
  "a sender of user events and queries": { setUp: "no files", ending: "kill", instant: 1, gapMs: 300 },
  "the source of a download": { setUp: "no files", ending: "power cut", instant: 0, gapMs: 300 },
};

for (const [i, name] of (Object.keys(stories) as (keyof typeof stories)[]).entries()) {
  const restart = found[name] ?? samples[i % samples.length]!;
  test(`${name} restarts ${titleOf(restart)}`, () => play(stories[name], restart));
}
