/** The seeds that are known to break a promise today, by the kind of violation. */
export const knownFailures: Readonly<Record<string, readonly number[]>> = {
  // Both follow a step of a wall clock. The second one needs a channel of several zones.
  "channels: false missed": [70035],
  "channels: old": [118367],
};

export const isKnown = (seed: number, kind: string): boolean => knownFailures[kind]?.includes(seed) === true;
