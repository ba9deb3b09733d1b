/** The restart sweep. The full tier plays each story with each set-up, ending and instant. CI plays each story twice. */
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

/** A late kill finds stale confirmations, and an early power cut finds streams that never end. */
const short: Restart[] = [
  { setUp: "no files", ending: "kill", instant: 11, gapMs: 0 },
  { setUp: "signed claims", ending: "power cut", instant: 0, gapMs: 300 },
];

describe.each(Object.entries(stories))("%s restarts", (_, story) => {
  for (const restart of isFullTier ? [...short, ...whole] : short) {
    const { setUp, ending, instant, gapMs } = restart;
    test(`with ${setUp}, ${gapMs} ms after a ${ending} at instant ${instant}`, () => play(story, restart));
  }
});
