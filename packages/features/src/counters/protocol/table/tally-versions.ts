/**
 * Restores the two rules for versions that a delta must keep (`readGeneration`): the latest tally has the version of its generation,
 * and no two tallies have the same version. The removal of void tallies endangers both. A tally may get a higher version than its writer
 * gave it, at the cost of being sent again. With a lower version, a peer could miss it.
 */
import type { CounterGeneration } from "./counter-generation.ts";
import type { NumberedTally } from "./counter-tallies.ts";

/** Gives the generation's version to the latest tally, after the tally that had this version was removed or refused. */
export function keepLatest({ tallies, version }: CounterGeneration): void {
  let latest: NumberedTally | undefined;
  for (const tally of tallies.all()) if (tally.version >= (latest?.version ?? 0)) latest = tally;
  if (latest !== undefined) tallies.set(latest.counter, { ...latest, version });
}

/**
 * Separates tallies that share a version. That happens when a peer's `keepLatest` has passed on the version of a void tally that this
 * node still holds. One of the two moves to the highest free version below, and no other tally moves. If the raised tally moves,
 * its original version is free, so it cannot fall below that. If the void tally moves, no member needs it.
 */
export function separateVersions({ tallies }: CounterGeneration): void {
  const ascending = tallies.since(0, Number.POSITIVE_INFINITY);
  const used = new Set(ascending.map(({ version }) => version));
  let free = Number.POSITIVE_INFINITY;
  for (let i = ascending.length - 2; i >= 0; i--) {
    const tally = ascending[i]!;
    if (tally.version !== ascending[i + 1]!.version) continue;
    free = Math.min(free, tally.version) - 1;
    while (used.has(free)) free--;
    // Only two writers of one generation, or a forger, leave no version free.
    if (free < 1) return;
    tallies.set(tally.counter, { ...tally, version: free });
  }
}
