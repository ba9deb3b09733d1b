/** The checker of scheduled jobs counts the attempts of a tick. */
import { expect, test } from "vitest";
import type { OwnerEvent } from "./facts.ts";
import { checkSchedule } from "./schedule.ts";
import { Timeline } from "./timeline.ts";

test.each([
  [["killed", "killed"], false],
  [["killed", "left", "killed"], false],
  [["killed", "killed", "killed"], true],
] as const)("runs of one tick on members that end as %j: third attempt %s", (ends, isFound) => {
  const events = [..."0123"].flatMap((process): OwnerEvent[] => [
    { process, at: 0, type: "opened", member: process, parts: ["jobs"] },
    { process, at: 0, type: "joined" },
  ]);
  for (const [i, type] of ends.entries()) {
    const [process, at] = [`${i}`, 15_000 + 1000 * i];
    events.push({ process, at, type: "began", id: process, is: "run", job: "rare", tick: 15_000, wallNow: at });
    events.push({ process, at: at + 500, type });
  }
  const kinds = Array.from(checkSchedule(new Timeline(events, [], 18_000)), ({ kind }) => kind);
  expect(kinds.includes("jobs: third attempt")).toBe(isFound);
});
