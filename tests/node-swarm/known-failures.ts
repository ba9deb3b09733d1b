/** The seeds from 1 to 2,000 that break a promise today, by the kind of violation. */
export const knownFailures: Readonly<Record<string, readonly number[]>> = {
  // In a channel of all zones, a ready subscription receives nothing from a sender that has restarted with its clock set back.
  "channels: never delivered": [810],
};

export const isKnown = (seed: number, kind: string): boolean => knownFailures[kind]?.includes(seed) === true;
