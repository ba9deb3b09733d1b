import { expect, test } from "vitest";
import { Stage, Story } from "./story.ts";

test("the curve of a story without an end stays bounded, and covers all of it", () => {
  const story = new Story({ kind: "pool", cause: "link" }, 0, new Uint8Array(8).fill(1), () => Stage.unaware);
  for (let ms = 1; ms <= 50_000; ms++) story.set(3, ms % 2 === 0 ? Stage.unaware : Stage.suspects, ms);
  const times = story.points.map(({ ms }) => ms);
  expect(times.length).toBeLessThanOrEqual(10_000);
  expect([times[0], times.at(-1)]).toEqual([0, 50_000]);
  expect(times).toEqual([...times].sort((a, b) => a - b));
  expect(story.points.at(-1)).toMatchObject({ suspects: 0 });
});

test("a rumour has reached all when those without it are dead", () => {
  const story = new Story({ kind: "rumour", member: 0 }, 100, new Uint8Array(4).fill(1), () => Stage.unaware);
  story.set(0, Stage.knows, 100);
  story.setCounted(2, false, 110);
  expect([story.audience, story.milestones]).toEqual([3, { firstKnows: 0 }]);
  story.set(1, Stage.knows, 120);
  story.setCounted(3, false, 130);
  expect([story.audience, story.milestones]).toEqual([2, { firstKnows: 0, half: 20, most: 30, all: 30 }]);
  expect(story.points.map(({ ms, knows }) => [ms, knows])).toEqual([
    [0, 1],
    [10, 1],
    [20, 2],
    [30, 2],
  ]);
});
