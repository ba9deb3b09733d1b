/** Counts and times the events of a node's protocol machine for its metrics. */

import type { SwimEvent } from "@hearsay/core";
import type { MeshEvent } from "@hearsay/mesh/model/types";
import { Histogram, histogramLimits } from "../time/histogram.ts";

export const eventCountNames = [
  "joins",
  "leaves",
  "failures",
  "updates",
  "removals",
  "suspicionsRefuted",
  "confirmations",
  "userEvents",
  "queries",
] as const;

type EventCountName = (typeof eventCountNames)[number];

const countOf: Readonly<Partial<Record<MeshEvent["type"], EventCountName>>> = {
  "member-join": "joins",
  "member-leave": "leaves",
  "member-failed": "failures",
  "member-update": "updates",
  "member-reap": "removals",
  "member-refuted": "suspicionsRefuted",
  "user-event": "userEvents",
  query: "queries",
};

export class EventCounts {
  readonly counts = Object.fromEntries(eventCountNames.map((name) => [name, 0])) as Record<EventCountName, number>;
  readonly probeRtt = new Histogram(histogramLimits.probeRtt);

  onEvent(event: MeshEvent | SwimEvent): void {
    switch (event.type) {
      case "ping-complete":
        if (!event.isLate) this.probeRtt.observe(event.rttMs);
        break;
      case "evidence":
        if (event.evidence.type === "confirmed") this.counts.confirmations++;
        break;
      default: {
        const name = countOf[event.type as MeshEvent["type"]];
        if (name !== undefined) this.counts[name]++;
      }
    }
  }
}
