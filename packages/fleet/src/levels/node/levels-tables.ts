/** What levels add to the tables of a node. */

import { wideLetters } from "@hearsay/core";
import type { WithIdentity } from "@hearsay/features/identity/node/identity-options";
import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { NodeSettings } from "@hearsay/node/api/settings";
import { newer, normal } from "@hearsay/node/log/drop-text";
import type { NodeNumbers } from "@hearsay/node/metrics/measures";
import type { ByLabel, MetricSpec } from "@hearsay/node/metrics/metric-table";
import type { FeatureTables } from "@hearsay/node/options/feature-tables";
import { namedAddresses } from "@hearsay/node/options/loopback-rule";
import type { LevelsNodeOptions } from "./levels-api.ts";
import { type LevelsSettings, levelsSettings, optionNames } from "./levels-options.ts";
import { identityInZone } from "./zone-identity.ts";

export interface WithLevels {
  /** Undefined: the pool is not joined to others. */
  readonly levels: LevelsSettings | undefined;
}

const noLevels = {
  /** Zones that can be reached, this one included. */
  zones: 0,
  lostZones: 0,
  /** Living members of all zones. */
  allMembers: 0,
  /** Number of regions, and of living members in this node's region. 0 without a region. */
  regions: 0,
  regionMembers: 0,
  /** 1 or 0. */
  isBridge: 0,
  /** Bytes of packets between this node and other bridges. */
  bridgeBytesSent: 0,
  bridgeBytesReceived: 0,
};

export type LevelsMeasures = Readonly<typeof noLevels>;

export const levelsTables: FeatureTables = {
  options: ["levels"],
  nestedOptions: { levels: optionNames },
  settings(options: LevelsNodeOptions, earlier: NodeSettings & WithIdentity) {
    if (!options.levels) return { levels: options.levels };
    const levels = levelsSettings(options.levels, earlier);
    const { zone, region } = levels;
    return {
      levels,
      place: { zone, region },
      signedClaims: earlier.signedClaims && identityInZone(earlier.signedClaims, zone),
    };
  },
  letters: ({ place }) => (place ? Capability.levels + Object.values(wideLetters).join("") : ""),
  addresses: ({ levels }: NodeSettings & WithLevels) => (levels ? namedAddresses(levels, "levels.") : []),
  measures: noLevels,
  metrics: (): MetricSpec<NodeNumbers<LevelsMeasures>>[] => [
    {
      name: "hearsay_zones",
      type: "gauge",
      label: "status",
      help: "Zones in the federation by status (reachable or lost), this node's zone included.",
      read: ({ measures: { zones, lostZones } }): ByLabel => (zones > 0 ? { reachable: zones, lost: lostZones } : {}),
    },
    {
      name: "hearsay_zone_members",
      type: "gauge",
      help: "Living members of all zones together.",
      read: ({ measures }) => (measures.zones > 0 ? measures.allMembers : undefined),
    },
    {
      name: "hearsay_regions",
      type: "gauge",
      help: "Regions that have a reachable zone. Absent if no region is known.",
      read: ({ measures }) => (measures.regions > 0 ? measures.regions : undefined),
    },
    {
      name: "hearsay_region_members",
      type: "gauge",
      help: "Living members of all zones in the region of this node.",
      read: ({ measures }) => (measures.regionMembers > 0 ? measures.regionMembers : undefined),
    },
    {
      name: "hearsay_bridge",
      type: "gauge",
      help: "1 if this node is a bridge to other zones, otherwise 0.",
      read: ({ measures }) => (measures.zones > 0 ? measures.isBridge : undefined),
    },
    {
      name: "hearsay_bridge_sent_bytes_total",
      type: "counter",
      help: "Bytes of the UDP packets that this node sent as a bridge.",
      read: ({ measures }) => (measures.zones > 0 ? measures.bridgeBytesSent : undefined),
    },
    {
      name: "hearsay_bridge_received_bytes_total",
      type: "counter",
      help: "Bytes of the UDP packets that this node received as a bridge.",
      read: ({ measures }) => (measures.zones > 0 ? measures.bridgeBytesReceived : undefined),
    },
  ],
  metricsAfter: "hearsay_members_by_zone",
  dropTexts: {
    "levels: queue-full": {
      cause: "the bridge's queue of events and queries for other zones is full; reduce the send rate",
    },
    "levels: query-unconfirmed": {
      cause:
        "a query timed out before it reached all zones, so answers may be missing; raise its timeout, or check the bridges",
    },
    "levels: too-long": {
      cause: "a cross-zone event exceeds the bridge's size limit; set the same userEventSizeLimit on all members",
    },
    "levels: malformed": newer("this bridge message cannot be decoded"),
    "levels: aggregates-full": {
      cause: "the cross-zone aggregates do not all fit in a bridge's report; close some, or shorten their names",
    },
    "levels: no-bridge": normal("a report about other zones came from a member that is not a known bridge"),
  },
};
