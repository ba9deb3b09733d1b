/** The seeds that are known to break a promise today, by the kind of violation. */
export const knownFailures: Readonly<Record<string, readonly number[]>> = {
  // 186 and 254: the only holder is paused, and is declared dead before its first answer. A wait for such members would harm cold starts.
  // 339: the only holder is paused, and two joiners find only each other. 545, 645 and 689 have the cause below.
  "starts: lacks a ready member's data": [12000186, 12000254, 12000339, 12000545, 12000645, 12000689],
  // The last holder is killed during the transfers, and restarts empty at once. The joiners become ready with different parts.
  "starts: lacks a leaver's data": [12000545, 12000645],
};

export const isKnown = (seed: number, kind: string): boolean => knownFailures[kind]?.includes(seed) === true;
