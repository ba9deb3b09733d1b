/** The seeds of the swarm that the tests run, and the tier of each. */
import { LARGE_SEEDS } from "./draw.ts";
import { AGED_SEEDS, SPARE_SEEDS } from "./draw-aged.ts";
import { AGGREGATE_SEEDS } from "./draw-aggregates.ts";
import { CHAIN_SEEDS } from "./draw-chains.ts";
import { DISTANCE_SEEDS } from "./draw-distance.ts";
import { EVENT_SEEDS } from "./draw-events.ts";
import { FIRMWARE_SEEDS, LOST_GATEWAYS_SEEDS, NEVER_WAKES_SEEDS } from "./draw-firmware.ts";
import { LATE_SUBSCRIBER_SEEDS } from "./draw-late-subscribers.ts";
import { MAJORITY_SEEDS } from "./draw-majority.ts";
import { LOST_SIDE_SEEDS, NEWCOMER_SEEDS, OWNER_SEEDS } from "./draw-owners.ts";
import { POWER_CUT_SEEDS } from "./draw-power-cuts.ts";
import { RECOVERY_SEEDS } from "./draw-recovery.ts";
import { REPAIR_SEEDS } from "./draw-repairs.ts";
import { REUNION_SEEDS } from "./draw-reunions.ts";
import { SHOP_SEEDS } from "./draw-shop.ts";
import { START_SEEDS } from "./draw-starts.ts";
import { WITHOUT_UDP_SEEDS } from "./draw-without-udp.ts";
import { WRITE_SEEDS } from "./draw-writes.ts";
import { ZONE_DEPLOY_SEEDS } from "./draw-zone-deploys.ts";

/** Seeds of one kind of history, counted from `base`. */
interface Series {
  readonly base: number;
  /** The full tier adds the seeds from 1 to this one that CI leaves out. */
  readonly last: number;
  /** Seeds that have found a fault, the largest pool, and seeds that differ in their calls and faults. */
  readonly inCi: readonly number[];
}

const series: readonly Series[] = [
  // 14 has a long leave, and 40 measures memory.
  { base: 0, last: 120, inCi: [1, 2, 3, 4, 6, 8, 14, 26, 40] },
  // In 44, a joiner gets the claim of a new process, and the keys of the earlier one.
  { base: LARGE_SEEDS, last: 6, inCi: [44] },
  // 8 has a deploy with the counters of 8,000 former processes.
  { base: AGED_SEEDS, last: 80, inCi: [3, 7, 8] },
  // In 4, the file has a deleted key, and a key that no other member has had.
  { base: SPARE_SEEDS, last: 12, inCi: [4] },
  { base: OWNER_SEEDS, last: 120, inCi: [1, 2, 3, 4, 5, 6] },
  { base: LOST_SIDE_SEEDS, last: 60, inCi: [1, 2] },
  { base: NEWCOMER_SEEDS, last: 30, inCi: [1, 2] },
  { base: REUNION_SEEDS, last: 60, inCi: [1, 2] },
  { base: MAJORITY_SEEDS, last: 100, inCi: [1, 2, 3] },
  // 3 has many small values, and 7 has statuses.
  { base: WRITE_SEEDS, last: 60, inCi: [3, 7] },
  { base: EVENT_SEEDS, last: 200, inCi: [1, 2, 3, 8] },
  { base: FIRMWARE_SEEDS, last: 80, inCi: [1] },
  { base: NEVER_WAKES_SEEDS, last: 30, inCi: [2] },
  { base: LOST_GATEWAYS_SEEDS, last: 12, inCi: [1] },
  { base: REPAIR_SEEDS, last: 60, inCi: [1, 2, 3] },
  { base: DISTANCE_SEEDS, last: 60, inCi: [1, 4, 43] },
  // In 2, a writer needs counts whose proofs its peers have dropped.
  { base: POWER_CUT_SEEDS, last: 40, inCi: [2] },
  // In 2 and 4, a sender becomes a bridge just after a subscription has begun.
  { base: ZONE_DEPLOY_SEEDS, last: 40, inCi: [2, 4] },
  // In 6 and 28, a new subscription must not count the messages of an ended process.
  { base: LATE_SUBSCRIBER_SEEDS, last: 40, inCi: [6, 28] },
  // In 15 and 17, the last holder hands its data to one of several joiners. In 186, it is declared dead during a pause.
  // In 339, two joiners find only each other.
  { base: START_SEEDS, last: 300, inCi: [2, 13, 15, 17, 186, 339] },
  // In 19 and 59, TCP holds a query back during a partition.
  { base: WITHOUT_UDP_SEEDS, last: 100, inCi: [1, 2, 3, 19, 59] },
  // 6 uses channels, requests, a ring and a cache. 19 deletes counters. In 26, the table of recent keys must forget old keys.
  // In 74, members leave after their idle connections have closed.
  { base: SHOP_SEEDS, last: 100, inCi: [6, 19, 26, 74] },
  { base: CHAIN_SEEDS, last: 60, inCi: [1, 2] },
  { base: AGGREGATE_SEEDS, last: 100, inCi: [1, 2, 3, 4] },
  // These fail if a merge deletes keys that a peer merely lacks, or if flap damping outlasts a crash loop by minutes.
  // 268 leaves one of five owners of a cache.
  { base: RECOVERY_SEEDS, last: 60, inCi: [1, 2, 3, 4, 5, 268] },
];

export const ciSeeds = series.flatMap(({ base, inCi }) => inCi.map((n) => base + n));

const furtherSeeds = series
  .flatMap(({ base, last }) => Array.from({ length: last }, (_, i) => base + i + 1))
  .filter((seed) => !ciSeeds.includes(seed));

/** Files that share the further seeds. A file runs on one core, and must end within the time of a shard. */
const FILES = 8;

/** The further seeds of one file, counted from 1. Each file gets an equal part of each series. */
export const furtherSeedsOf = (file: number) => furtherSeeds.filter((_, i) => (i % FILES) + 1 === file);
