/** Tests of the swarm's seeds. A seed takes about one second of CPU time. `npm run swarm` takes any range. */
import { expect, test } from "vitest";
import { fixedSeeds, seedShift } from "../seeds.ts";
import { drawHistory } from "./draw.ts";
import { runHistory } from "./run.ts";
import { shrink, testOf } from "./shrink.ts";

/** Each shift has seeds of its own. A multiple of 40 keeps the kind of each seed's history: see `drawHistory`. */
export const seedOffset = 120 * seedShift;

/** Defines one test for each seed. `SEED_SHIFT` selects other seeds, which `npm run swarm -- SEED` repeats. */
export function testSeeds(seeds: readonly number[]): void {
  fixedSeeds();
  test.each(seeds.map((seed) => seedOffset + seed))("seed %i", async (seed) => {
    const history = drawHistory(seed);
    const { violations } = await runHistory(history);
    const [first] = violations;
    if (first) expect.fail(`${first.text}\n\n${testOf(await shrink(history, first.kind), first.kind)}`);
  });
}
