/** The restart sweep. The full tier plays each story with each set-up, ending and instant. CI plays each story once. */
import { describe, test } from "vitest";
import { isFullTier } from "../tiers.ts";
import { dataStories } from "./data-stories.ts";
import { fleetStories } from "./fleet-stories.ts";
import { messageStories } from "./message-stories.ts";
import { ownerStories } from "./owner-stories.ts";
import { endings, instants, play, type Restart, range, setUps } from "./sweep.ts";

const stories = { ...dataStories, ...messageStories, ...ownerStories, ...fleetStories };

/** From a restart that no peer notices as a failure, to one after the verdict. */
const gapsMs = [0, 300, 1000, 3000];

const whole: Restart[] = (Object.keys(setUps) as Restart["setUp"][]).flatMap((setUp, i) =>
  endings.flatMap((ending, j) =>
    range(instants).map((instant) => ({ setUp, ending, instant, gapMs: gapsMs[(instant + i + j) % gapsMs.length]! })),
  ),
);

/** In CI, the stories take turns with these restarts. */
const samples: Restart[] = [
  { setUp: "no files", ending: "kill", instant: 9, gapMs: 0 },
  { setUp: "state files", ending: "leave", instant: 6, gapMs: 1000 },
  { setUp: "signed claims", ending: "power cut", instant: 3, gapMs: 300 },
];

/** The restarts that have found a fault. CI plays them in place of a sample. */
const found: Partial<Record<keyof typeof stories, Restart>> = {
  "the heir of keys": { setUp: "no files", ending: "kill", instant: 8, gapMs: 0 },
  "the heir of counters": { setUp: "no files", ending: "power cut", instant: 4, gapMs: 300 },
  "the heir in another zone": { setUp: "state files", ending: "kill", instant: 7, gapMs: 0 },
  "a sender of user events and queries": { setUp: "no files", ending: "kill", instant: 1, gapMs: 300 },
  "the source of a download": { setUp: "no files", ending: "power cut", instant: 0, gapMs: 300 },
};

for (const [i, name] of (Object.keys(stories) as (keyof typeof stories)[]).entries())
  describe(`${name} restarts`, () => {
    for (const restart of isFullTier ? whole : [found[name] ?? samples[i % samples.length]!]) {
      const { setUp, ending, instant, gapMs } = restart;
      test(`with ${setUp}, ${gapMs} ms after a ${ending} at instant ${instant}`, () => play(stories[name], restart));
    }
  });
