/** Loops over a whole table that yield to the event loop. */

import type { RingHost } from "../../ring/node/node-ring.ts";
import type { Entry } from "./table.ts";

/** Items between two readings of the clock. */
const STEP = 128;
/** Idle times that differ by less than one part in this number count as equal. */
const PRECISION = 1000;

export function inSlices<T>(host: RingHost, items: readonly T[], visit: (item: T) => void): Promise<void> {
  return new Promise((resolve) => {
    let at = 0;
    const resume = () => {
      for (; at < items.length; at++) {
        if (at % STEP === 0 && !host.node.scheduler.budget.admits(resume)) return;
        visit(items[at]!);
      }
      resolve();
    };
    resume();
  });
}

/** A bucket sort by the logarithm of the idle time: the most recently used first. */
export async function byRecency(host: RingHost, entries: readonly Entry[]): Promise<Entry[]> {
  const now = host.node.scheduler.time.now();
  const buckets: Entry[][] = [];
  await inSlices(host, entries, (entry) => {
    const rank = Math.floor(PRECISION * Math.log1p(Math.max(0, now - entry.usedAt)));
    (buckets[rank] ??= []).push(entry);
  });
  const sorted: Entry[] = [];
  await inSlices(host, Object.values(buckets), (bucket) => {
    for (const entry of bucket) sorted.push(entry);
  });
  return sorted;
}
