/** Bugs of aggregates, each with a history in which the swarm must report it. */
import type { HearsayNode } from "hearsay";
import { vi } from "vitest";
import { ZoneReport } from "../../packages/fleet/src/levels/protocol/zone-report.ts";
import type { NodeSpec, Step } from "./history.ts";
import { type Case, historyOf, patch, type SourceBug, wait } from "./planted.ts";

/** A reader states no error. */
function hidesErrors(node: HearsayNode): void {
  patch(node, "readAggregate", (real) => (name: string, options: object) => {
    const reading = real(name, options);
    return reading && { ...reading, meanError: 0, countError: 0 };
  });
}

/** A bridge reports only the aggregates that it has open. */
const deafBridges: SourceBug = { spy: () => vi.spyOn(ZoneReport.prototype, "onAnnouncement").mockReturnValue(false) };

/** In each zone, the first member is the only bridge, and has no value. */
const nodes = ["eu", "us", "eu", "us", "eu", "us"].map(
  (zone, i): NodeSpec => ({ name: `n${i}`, zone, ...(i > 1 && { value: 10 * i }) }),
);
const zonesWith = (steps: readonly Step[]) => historyOf(steps, { hasOnlyAggregates: true, nodes });

export const aggregateCases: readonly Case[] = [
  [
    "aggregates: wrong but exact",
    hidesErrors,
    zonesWith([wait(130_000), { do: "partition", side: ["n0", "n2", "n4"] }, wait(60_000)]),
  ],
  ["aggregates: no exact result", deafBridges, zonesWith([])],
];
