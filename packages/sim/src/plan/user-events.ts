/** Time until a user event reaches all Hearsay nodes along the broadcast tree, if no packet is lost. */
import type { FigureGroup } from "./figure.ts";
import type { PlanInputs } from "./inputs.ts";

export function userEventGroup({ nodes, zones, latencyMs, zoneLatencyMs }: PlanInputs): FigureGroup {
  const hasZones = zones > 1;
  // Members with the tag `zone` have most neighbours in their own zone, so the zones form a tree, too.
  const betweenZonesMs = hasZones ? longestPathHops(zones) * zoneLatencyMs : 0;
  return {
    key: "userEvent",
    title: `A user event among Hearsay nodes${hasZones ? " with the tag zone" : ""} reaches`,
    figures: [
      {
        key: "everyoneMs",
        title: "all members, without loss",
        value: longestPathHops(nodes) * latencyMs + betweenZonesMs,
        unit: "ms",
        formula: `2 x depth x one-way delay, depth = log2(n/2)${hasZones ? "; + the same for the zones" : ""}`,
        source: "features/src/broadcast-tree/protocol/broadcast-tree.ts; depth measured: tests/planner",
      },
    ],
  };
}

/** One tree serves all senders, so a typical event travels up to the root, and then down to the farthest leaf. */
function longestPathHops(size: number): number {
  const depth = Math.log2(size / 2);
  return Math.max(1, 2 * depth);
}
