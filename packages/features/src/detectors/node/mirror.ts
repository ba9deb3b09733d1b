/** The main thread's copy of the members' phi, which the worker sends once a second. */

import type { Collector, Copy, Link } from "@hearsay/node/port/feature";
import type { DetectorCalls, PhiPort } from "./detector-calls.ts";

/** Time between two updates: ms. */
const PERIOD_MS = 1000;

type Phis = ReturnType<DetectorCalls["phis"]>;

export function collect(detectors: Pick<DetectorCalls, "phis" | "usePhi">): Collector<Phis> {
  let latest: Phis = [];
  let readAt = Number.NEGATIVE_INFINITY;
  let isDue = false;
  return {
    onMessage: () => detectors.usePhi(),
    isDue(now) {
      if (now - readAt < PERIOD_MS) return isDue;
      readAt = now;
      const before = latest;
      latest = detectors.phis();
      // An empty list is only sent if the last one was not empty.
      isDue ||= latest.length + before.length > 0;
      return isDue;
    },
    take() {
      isDue = false;
      return latest;
    },
  };
}

export function copy(link: Link): PhiPort & Copy<Phis> {
  let phis = new Map<string, number>();
  return {
    phi: (member) => phis.get(member),
    usePhi: () => link.tell("usePhi"),
    apply(latest) {
      phis = new Map(latest);
    },
  };
}
