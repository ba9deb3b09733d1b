/** The long form of the restart sweep, which plays a story with each set-up, ending and instant. */
import { describe, test } from "vitest";
import { endings, instants, play, type Restart, range, type Story, setUps, titleOf } from "./sweep.ts";

/** From a restart that no peer notices as a failure, to one after the verdict. */
const gapsMs = [0, 300, 1000, 3000];

const whole: Restart[] = (Object.keys(setUps) as Restart["setUp"][]).flatMap((setUp, i) =>
  endings.flatMap((ending, j) =>
    range(instants).map((instant) => ({ setUp, ending, instant, gapMs: gapsMs[(instant + i + j) % gapsMs.length]! })),
  ),
);

export function testWholeSweep(stories: Readonly<Record<string, Story>>): void {
  for (const [name, story] of Object.entries(stories))
    describe(`${name} restarts`, () => {
      for (const restart of whole) test(titleOf(restart), () => play(story, restart));
    });
}
