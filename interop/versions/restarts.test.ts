/** Signed counters and channels of all zones through restarts, in test pools in which some members run 0.11.0. */
import { test } from "vitest";
import { eleventhRelease } from "../../scripts/released.mjs";
import { expectCountsWithoutProofs, expectSavedCountsToStay } from "../../tests/identity/power-cut-stories.ts";
import {
  expectDeliveryAfterRestart,
  expectDeployWithoutLoss,
  expectPromptFirstMessages,
} from "../../tests/zones/deploy-stories.ts";
import { withRelease } from "./older-members.ts";

/** Runs a story in which the members with these names run 0.11.0. */
const withOlder = (names: readonly string[], story: () => Promise<void>) =>
  withRelease(eleventhRelease, (name) => names.includes(name), story);

test("a writer takes its unsaved counts from older peers", () =>
  withOlder(["neighbour", "witness"], expectCountsWithoutProofs));

test("a writer keeps its saved counts among older peers", () =>
  withOlder(["neighbour", "witness"], expectSavedCountsToStay));

test("the first message of a channel is prompt if only the sender's bridge has this version", () =>
  withOlder(["eu-writer", "eu-reader", "us-bridge", "us-reader"], expectPromptFirstMessages));

test.each([
  { names: ["us-bridge"], quietMs: 130_000, afterMs: 1500 },
  // An older subscriber reaches a restarted bridge only by its anti-entropy rounds, which slow down and end.
  { names: ["us-reader"], quietMs: 4000, afterMs: 150 },
  { names: ["us-bridge", "us-reader"], quietMs: 4000, afterMs: 1500 },
])("a message passes a restarted bridge, with older $names", ({ names, quietMs, afterMs }) =>
  withOlder(names, () => expectDeliveryAfterRestart(quietMs, afterMs)),
);

test("an older member that becomes a bridge causes no report of a loss", () =>
  withOlder(["eu-bridge", "us-bridge", "us-writer"], () => expectDeployWithoutLoss(10)));
