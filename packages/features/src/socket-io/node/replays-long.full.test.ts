/** The long form of the first two tests in `replays.full.test.ts`. */
import { test } from "vitest";
import { range } from "./testing/cluster.ts";
import { runThinLinks } from "./testing/thin-links.ts";

test.for(range(50))("delivery catches up on half-used links of 1 MB/s: seed %i", async (seed, { annotate }) => {
  await annotate(`${Math.round(100 * (await runThinLinks(seed, 3, false)))} % of the time limit`);
});

test.for(range(50))("delivery is complete and in order on such links with packet loss: seed %i", async (seed) => {
  await runThinLinks(seed, 3, true);
});
