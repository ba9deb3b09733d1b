/** `hearsay zones`: lists the zones that bridges connect with the agent's, and the bridges. */

import { withHearsayAgent } from "@hearsay/agent/cli/client/hearsay-agent";
import { json, parseFormat, table } from "@hearsay/agent/cli/output";
import type { Call } from "@hearsay/agent/cli/spec";
import { formatEndpoint } from "@hearsay/core";
import type { ZoneOverview } from "../node/levels-api.ts";
import { LEVELS_OPERATIONS } from "../operations.ts";

export async function run(call: Call): Promise<number> {
  const format = parseFormat(call.flags.text("format"));
  const overview = await withHearsayAgent(call, "Error", "does not support multiple zones", (client) =>
    client.of(LEVELS_OPERATIONS).zones(),
  );
  const { zone, isBridge, zoneCount, memberCount, ...lists } = overview;
  call.io.out(format === "json" ? json({ zone, isBridge, zoneCount, memberCount, ...lists }) : text(overview));
  return 0;
}

function text({ zone, zoneCount, memberCount, zones, regions, lost, bridges }: ZoneOverview): string {
  const own = (name: string) => (name === zone ? ["this agent's"] : []);
  const regionOf = ({ region = "" }: { readonly region?: string }) => (regions.length > 0 ? [region] : []);
  const rows = [
    ...zones.map((one) => [one.name, ...regionOf(one), counted(one.members, "member"), ...own(one.name)]),
    ...lost.map((name) => [name, ...regionOf({}), "lost"]),
  ];
  const lines = [table(rows), `${counted(memberCount, "member")} in ${counted(zoneCount, "zone")}\n`];
  if (regions.length > 0) {
    const sizes = regions.map(({ name, zones, members }) => [name, counted(zones, "zone"), counted(members, "member")]);
    lines.push("\nRegions:\n", table(sizes));
  }
  if (bridges.length > 0) {
    const found = bridges.map((bridge) => [
      bridge.zone,
      bridge.name,
      formatEndpoint(bridge),
      bridge.isAlive ? "alive" : "failed",
    ]);
    lines.push("\nBridges:\n", table(found));
  }
  return lines.join("");
}

const counted = (count: number, what: string) => `${count} ${what}${count === 1 ? "" : "s"}`;
