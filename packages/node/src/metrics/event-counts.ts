/** Counts and times the events of a node's protocol machine for its metrics. */

import type { SwimEvent } from "@hearsay/core";
import type { ExtendedEvent } from "@hearsay/mesh/types";
import { Histogram } from "./histogram.ts";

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
  "clockRefusals",
] as const;

export type EventCountName = (typeof eventCountNames)[number];

const countOf: Readonly<Partial<Record<ExtendedEvent["type"], EventCountName>>> = {
  "member-join": "joins",
  "member-leave": "leaves",
  "member-failed": "failures",
  "member-update": "updates",
  "member-reap": "removals",
  "member-refuted": "suspicionsRefuted",
  "user-event": "userEvents",
  query: "queries",
  "clock-ahead": "clockRefusals",
};

export class EventCounts {
  readonly counts = Object.fromEntries(eventCountNames.map((name) => [name, 0])) as Record<EventCountName, number>;
  readonly probeRtt = new Histogram("probeRtt");
  /** Time from the write of a shared key by another member to its arrival, by the clocks of both machines. */
  readonly writeDelay = new Histogram("writeDelay");
  readonly #wallNow: () => number;
  readonly #startedAt: number;

  /** @param wallNow returns ms since 1970 */
  constructor(wallNow: () => number) {
    this.#wallNow = wallNow;
    this.#startedAt = wallNow();
  }

  onEvent(event: ExtendedEvent | SwimEvent): void {
    switch (event.type) {
      case "ping-complete":
        this.probeRtt.observe(event.rttMs);
        break;
      case "evidence":
        if (event.evidence.type === "confirmed") this.counts.confirmations++;
        break;
      case "shared-change": {
        const { stamp, after, isLocal } = event;
        // A new node receives old writes late, and an expired key has the stamp of its write.
        if (isLocal || after === null || stamp.ms < this.#startedAt) break;
        this.writeDelay.observe(Math.max(0, this.#wallNow() - stamp.ms));
        break;
      }
      default: {
        const name = countOf[event.type as ExtendedEvent["type"]];
        if (name !== undefined) this.counts[name]++;
      }
    }
  }
}
