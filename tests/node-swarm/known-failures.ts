/** The seeds from 1 to 2,000 that break a promise today, by the kind of violation. */
export const knownFailures: Readonly<Record<string, readonly number[]>> = {};

export const isKnown = (seed: number, kind: string): boolean => knownFailures[kind]?.includes(seed) === true;
