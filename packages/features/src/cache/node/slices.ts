/** A loop over a whole table that yields to the event loop. */

import type { RingHost } from "../../ring/node/node-ring.ts";

/** Items between two readings of the clock. */
const STEP = 128;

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
