/** The rule of counters on whole nodes: see `reset-history.ts`. The full tier plays 500 histories. */
import { expect, test } from "vitest";
import { isFullTier } from "../tiers.ts";
import { resetHistory } from "./reset-history.ts";

const seeds = Array.from({ length: isFullTier ? 500 : 10 }, (_, i) => i + 1);

test.each(seeds)("delete() removes exactly what value() showed: seed %i", async (seed) => {
  expect(await resetHistory(seed)).toEqual([]);
});
