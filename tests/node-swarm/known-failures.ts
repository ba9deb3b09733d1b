/** The seeds from 1 to 2,000 that break a promise today, by the kind of violation. */
export const knownFailures: Readonly<Record<string, readonly number[]>> = {
  // `missed` is 0 although earlier messages of the sender did not arrive.
  "channels: missed": [1019],
  // A ready subscription never receives a message that is kept.
  "channels: never delivered": [810],
  // A subscription passes over a message that a running member keeps.
  "channels: skipped": [574],
  // A subscription receives a message twice.
  "channels: twice": [1806],
  // Subscriptions, and channels of all zones, remember senders that are long gone.
  "memory: channels": [
    80, 160, 240, 280, 480, 600, 640, 720, 800, 960, 1000, 1080, 1160, 1200, 1240, 1280, 1320, 1480, 1520, 1560, 1640,
    1680, 1720, 1760, 1800, 1840, 1880, 1960, 2000,
  ],
};

export const isKnown = (seed: number, kind: string): boolean => knownFailures[kind]?.includes(seed) === true;
