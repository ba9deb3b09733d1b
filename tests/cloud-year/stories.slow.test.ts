/** Each story keeps its promises and its bounds. CI plays one story of each kind of fault. */
import { expect, test } from "vitest";
import { isFullTier } from "../tiers.ts";
import { play } from "./play.ts";
import { stories } from "./stories/index.ts";
import { excesses } from "./story.ts";

const storiesOfCi = ["deploy", "reboot", "loss-then-scale-in", "full-disk-restart", "stalled-disk"];
const chosen = isFullTier ? stories : storiesOfCi.map((name) => stories.find((story) => story.name === name)!);

test.each(chosen)("$name: $summary", async (story) => {
  expect(excesses(story, await play(story, 1))).toEqual([]);
});

test("the checks notice a pool that loses its data, and then stays split", async () => {
  const result = await play(
    {
      servers: 2,
      async play(cloud) {
        cloud.kill(0, 1);
        await cloud.wait(25);
        cloud.restart(0, 1);
        await cloud.wait(5);
        cloud.pool.partition([0], [1]);
      },
    },
    1,
  );
  const rows = [
    "lost keys",
    "revived keys",
    "wrong totals",
    "stale reads",
    "missing messages",
    "lost hits",
    "miscounted hits",
    "skipped ticks",
    "repeated ticks",
    "false verdicts",
    "rejected ring.request",
    "wait for cache.delete",
    "wrong lists at the end",
    "reason isolated",
    "reason isolated at the end",
    "warning isolated",
  ];
  expect(Object.keys(result)).toEqual(expect.arrayContaining(rows));
});
