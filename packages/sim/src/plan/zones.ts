/**
 * Members in several zones: the traffic between the zones, if peers are chosen among all members, if members have the tag `zone`, and
 * with levels, where each zone has a pool of its own. A member of a flat pool sends `1 - 1/zones` of its packets to other zones. With
 * the tag, all members of a zone together send a fixed number of them (`core/src/context/peer-choice.ts`).
 */
import { copiesPerZone, exchangesPerZone, probesPerZone } from "@hearsay/core";
import { bridgeConfig } from "@hearsay/fleet/levels/protocol/bridge-config";
import { type Bandwidth, bandwidth } from "./bandwidth.ts";
import { detection } from "./detection.ts";
import { type FigureGroup, figuresOf } from "./figure.ts";
import { longestLatencyMs, type PlanInputs } from "./inputs.ts";
import { memory } from "./memory.ts";
import { transmitLimit } from "./transmissions.ts";

/** Default of the bridges of a zone. */
const bridgesPerZone = 3;

/** The figures of a federation of zones. */
export interface ZonesPlan {
  /** Traffic between zones of all members together, at rest. */
  readonly flatBytesPerSecond: number;
  /** Traffic between zones with the tag `zone`. */
  readonly taggedBytesPerSecond: number;
  /** Traffic between zones in a federation. */
  readonly levelsBytesPerSecond: number;
  /** Bytes between zones for one user broadcast. */
  readonly flatBroadcastBytes: number;
  /** Bytes between zones for one user broadcast, with the tag `zone`. */
  readonly taggedBroadcastBytes: number;
  /** Median time after a crash until the members of all zones know of it. */
  readonly everyoneMs: number;
  /** Members that a node lists in a federation. */
  readonly levelsMembers: number;
  /** A node's memory in a federation. */
  readonly levelsMemoryBytes: number;
  /** A node's traffic in a federation. */
  readonly levelsMemberBytesPerSecond: number;
}

/** The figures of a federation whose zones form regions. */
export interface RegionsPlan {
  /** Traffic of all bridges between regions, at rest, if the bridges ignore regions. */
  readonly flatBytesPerSecond: number;
  /** The same if the bridges know their regions. */
  readonly regionalBytesPerSecond: number;
}

/** @param traffic of one member of a pool without zones */
export function zonesPlan(inputs: PlanInputs, traffic: Bandwidth): ZonesPlan {
  const { nodes, zones } = inputs;
  const members = nodes / zones;
  const { flatShare, gossipShare, flatBytesPerSecond, taggedBytesPerSecond } = crossing(inputs, traffic, zones);
  const zone = { ...inputs, nodes: Math.max(2, Math.ceil(members)), churnPerSecond: inputs.churnPerSecond / zones };
  const upper = upperPool(inputs);
  return {
    flatBytesPerSecond,
    taggedBytesPerSecond,
    levelsBytesPerSecond: upper.nodes * flatShare * bandwidth(upper).totalBytesPerSecond,
    flatBroadcastBytes: flatShare * traffic.broadcastBytes,
    taggedBroadcastBytes: gossipShare * traffic.broadcastBytes,
    everyoneMs: detection({ ...inputs, latencyMs: longestLatencyMs(inputs) }).everyone.medianMs,
    levelsMembers: zone.nodes,
    levelsMemoryBytes: memory(zone).perNodeBytes,
    levelsMemberBytesPerSecond: bandwidth(zone).totalBytesPerSecond,
  };
}

export function regionsPlan(inputs: PlanInputs): RegionsPlan {
  const upper = upperPool(inputs);
  // The region is the tag `zone` of a bridge.
  const { flatBytesPerSecond, taggedBytesPerSecond } = crossing(upper, bandwidth(upper), inputs.regions);
  return { flatBytesPerSecond, regionalBytesPerSecond: taggedBytesPerSecond };
}

/** The pool of the bridges, with levels. */
function upperPool(inputs: PlanInputs): PlanInputs {
  return { ...inputs, nodes: bridgesPerZone * inputs.zones, churnPerSecond: 0, config: bridgeConfig(inputs.config) };
}

/**
 * Shares of messages, and the traffic at rest, that pass between places with as many members each: if peers are chosen among all members,
 * and if they have the tag `zone`.
 */
function crossing(inputs: PlanInputs, traffic: Bandwidth, places: number) {
  const members = inputs.nodes / places;
  const flatShare = 1 - 1 / places;
  /** Share of a member's messages to other places, if all members of a place together send `perPlace`, and each `perMember` in all. */
  const share = (perPlace: number, perMember = 1) => Math.min(flatShare, perPlace / (perMember * members));
  const gossipShare = share(copiesPerZone, transmitLimit(inputs));
  const tagged =
    traffic.probeBytesPerSecond * share(probesPerZone) +
    traffic.gossipBytesPerSecond * gossipShare +
    traffic.pushPullBytesPerSecond * share(exchangesPerZone);
  return {
    flatShare,
    gossipShare,
    flatBytesPerSecond: inputs.nodes * flatShare * traffic.totalBytesPerSecond,
    taggedBytesPerSecond: inputs.nodes * tagged,
  };
}

export function regionsGroup({ regions }: PlanInputs, plan: RegionsPlan): FigureGroup {
  const figure = figuresOf(plan);
  const levels = "fleet/src/levels";
  const peers = "core/src/context/peer-choice.ts";
  return {
    key: "regions",
    title: `Levels with ${regions} regions, traffic between them of all bridges together`,
    figures: [
      figure(
        "flatBytesPerSecond",
        "at rest, regions not set",
        "bytes/s",
        "(1 - 1/regions) x traffic of the bridges",
        levels,
      ),
      figure(
        "regionalBytesPerSecond",
        "with regions",
        "bytes/s",
        "regions x (2 probes/T + 2 push/pulls/interval)",
        peers,
      ),
    ],
  };
}

export function zonesGroup({ zones }: PlanInputs, plan: ZonesPlan): FigureGroup {
  const source = "core/src/context/peer-choice.ts";
  const levels = "fleet/src/levels";
  const figure = figuresOf(plan);
  return {
    key: "zones",
    title: `${zones} zones, traffic between them of all members together`,
    figures: [
      figure("flatBytesPerSecond", "at rest, one pool", "bytes/s", "n x (1 - 1/zones) x traffic of a member", source),
      figure(
        "taggedBytesPerSecond",
        "with the tag zone",
        "bytes/s",
        "zones x (2 probes/T + 2 push/pulls/interval)",
        source,
      ),
      figure("levelsBytesPerSecond", "with levels", "bytes/s", "a pool of 3 bridges for each zone", levels),
      figure("flatBroadcastBytes", "a broadcast, one pool", "bytes", "(1 - 1/zones) x packets x bytes", source),
      figure("taggedBroadcastBytes", "a broadcast, with the tag", "bytes", "20 x zones x bytes", source),
      figure(
        "everyoneMs",
        "all zones know of a lost machine",
        "ms",
        "detection, with the delay between zones",
        "this plan",
      ),
      figure("levelsMembers", "levels: members that one lists", "count", "n/zones", levels),
      figure("levelsMemoryBytes", "levels: memory for them", "bytes", "memory in a pool of one zone", levels),
      figure(
        "levelsMemberBytesPerSecond",
        "levels: traffic of a member",
        "bytes/s",
        "traffic in a pool of one zone",
        levels,
      ),
    ],
  };
}
