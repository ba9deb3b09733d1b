/**
 * Tells a regression from chance. A change of the protocol gives a seed another history, so one run of each build proves nothing.
 * A row is worse if every run of the checkout exceeds every run of the other build: the extreme outcome of a rank-sum test.
 * Further seeds are played only while that holds for some row, so equal builds need few runs, and a steady difference of 1 is found.
 */
import type { Result, Row } from "./rows.ts";
import type { Story } from "./story.ts";

/** Two equal builds separate a row over this many seeds with a chance of at most 1 in 924, the number of ways to choose 6 of 12. */
export const SEEDS = 6;

/** The results of both builds, in the order of the seeds. */
export interface Runs {
  readonly seeds: readonly number[];
  readonly ours: readonly Result[];
  readonly theirs: readonly Result[];
}

export const valuesOf = (results: readonly Result[], row: Row) => results.map((result) => result[row] ?? 0);

export function rowsOf({ ours, theirs }: Runs): Row[] {
  return [...new Set([...ours, ...theirs].flatMap((result) => Object.keys(result) as Row[]))].sort();
}

export function isWorse({ ours, theirs }: Runs, row: Row): boolean {
  return Math.min(...valuesOf(ours, row)) > Math.max(...valuesOf(theirs, row));
}

/** The story's reason why this row may be worse than in the build with this version. */
export function reasonFor({ price }: Story, row: Row, version: string): string | undefined {
  if (!price || version.localeCompare(price.after, "en", { numeric: true }) > 0) return undefined;
  return price.rows.some((listed) => listed === row) ? price.reason : undefined;
}

/** @param playBoth plays the story on the checkout and on the other build */
export async function playUntilDecided(
  firstSeed: number,
  playBoth: (seed: number) => Promise<readonly [Result, Result]>,
): Promise<Runs> {
  const runs = { seeds: [] as number[], ours: [] as Result[], theirs: [] as Result[] };
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const [ours, theirs] = await playBoth(seed);
    runs.seeds.push(seed);
    runs.ours.push(ours);
    runs.theirs.push(theirs);
    if (!rowsOf(runs).some((row) => isWorse(runs, row))) break;
  }
  return runs;
}
