/** The operations of levels: the zones that bridges connect with the agent's. */
import { type Context, type OperationTable, operation } from "@hearsay/agent/operations/operation";
import * as s from "@hearsay/agent/operations/shape";
import type { LevelsApi } from "./node/levels-api.ts";

const member = { zone: s.text(), name: s.text() };

export const LEVELS_OPERATIONS = {
  statuses: { ZONES_NOT_READY: 409 },
  events: {
    "remote-failed": { description: "A member of another zone has failed.", fields: member },
    "remote-returned": { description: "A member of another zone that had failed is alive again.", fields: member },
    "zone-lost": { description: "All bridges of a zone have failed.", fields: { zone: s.text() } },
    "zone-returned": { description: "A lost zone can be reached again.", fields: { zone: s.text() } },
  },
  operations: {
    zones: operation({
      output: s.struct({
        zone: s.text("The zone of this agent."),
        region: s.optional(s.text("Its region. Missing if it has none."), ""),
        isBridge: s.flag("Whether this agent is a bridge now."),
        zoneCount: s.whole("Number of zones that can be reached."),
        memberCount: s.whole("Number of living members of these zones."),
        zones: s.list(
          s.struct({ name: s.text(), members: s.whole(), region: s.optional(s.text(), "") }),
          "These zones; at most 32.",
        ),
        regions: s.list(
          s.struct({ name: s.text(), zones: s.whole(), members: s.whole() }),
          "The regions, with the numbers of their zones and members; at most 16.",
        ),
        lost: s.list(s.text(), "Zones that cannot be reached: all their bridges have failed."),
        failures: s.list(
          s.struct({ ...member, time: s.time("In ISO 8601.") }),
          "The latest failures in other zones, latest first.",
        ),
        bridges: s.list(
          s.struct({ ...member, address: s.text(), port: s.whole(), isAlive: { ...s.flag(), rpcName: "Alive" } }),
          "The bridges of all zones. Empty if this agent is none.",
        ),
      }),
      rpc: { command: "zones" },
      http: { route: "GET /v1/zones", summary: "The zones in the agent's federation." },
      run: ({ node, signal }: Context<LevelsApi>) => node.zones({ signal }),
    }),
  },
} satisfies OperationTable;
