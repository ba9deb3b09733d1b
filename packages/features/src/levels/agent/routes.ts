/** The route of the zones that bridges connect with the agent's. */

import { described, integer, text, whole } from "@hearsay/agent/http/base/describe";
import { jsonRoute, type Route } from "@hearsay/agent/http/base/route";
import * as v from "valibot";

const member = { zone: v.string(), name: v.string() };

export const ZONE_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/zones",
    summary: "The zones that bridges connect with the agent's.",
    answer: v.object({
      zone: text("The zone of this agent."),
      region: v.optional(text("Its region. Missing if it has none.")),
      isBridge: described("Whether this agent is a bridge now.", v.boolean()),
      zoneCount: integer("Number of zones that can be reached."),
      memberCount: integer("Number of living members of these zones."),
      zones: described(
        "These zones; at most 32.",
        v.array(v.object({ name: v.string(), members: whole, region: v.optional(v.string()) })),
      ),
      regions: described(
        "The regions, with the numbers of their zones and members; at most 16.",
        v.array(v.object({ name: v.string(), zones: whole, members: whole })),
      ),
      lost: described("Zones that cannot be reached: all their bridges have failed.", v.array(v.string())),
      failures: described(
        "The latest failures in other zones, latest first.",
        v.array(v.object({ ...member, time: text("In ISO 8601.") })),
      ),
      bridges: described(
        "The bridges of all zones. Empty if this agent is none.",
        v.array(v.object({ ...member, address: v.string(), port: whole, isAlive: v.boolean() })),
      ),
    }),
    async run({ host: { node }, signal }) {
      const { zones, regions, lost, failures, bridges, ...overview } = await node.zones({ signal });
      return {
        ...overview,
        zones: [...zones],
        regions: [...regions],
        lost: [...lost],
        failures: failures.map(({ time, ...failure }) => ({ ...failure, time: time.toISOString() })),
        bridges: [...bridges],
      };
    },
  }),
];
