/**
 * The numbers that only metrics use, in addition to `NodeStats`: as an object, and packed into an array that the worker of an
 * isolated node shares with the main thread.
 */

import type { Swim, SwimCounters } from "@hearsay/core";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { Member, NodeStats } from "../api.ts";
import type { MemberlistStats } from "../memberlist-api.ts";
import type { Beacons } from "./beacons.ts";
import { type EventCounts, eventCountNames } from "./event-counts.ts";
import { type HistogramName, type HistogramValues, histogramLimits, histogramNames } from "./histogram.ts";

const counterNames = [
  "probes",
  "probesFailed",
  "indirectPings",
  "suspicions",
  "deaths",
  "aliveClaims",
  "deadClaims",
  "refutations",
  "stalls",
  "sendFailures",
  "pushPulls",
  "pushPullFailures",
] as const satisfies readonly (keyof SwimCounters)[];

const measureNames = [
  ...counterNames,
  ...eventCountNames,
  "flaps",
  /** Members that are suspected now. */
  "suspects",
  /** Dead and left members that the failure detector has not forgotten. Serf's list keeps them much longer. */
  "recentlyDead",
  "recentlyLeft",
  /** Time since the last successful push/pull, or since the start: ms. */
  "exchangeAgeMs",
  /** Age of the oldest broadcast in each queue: ms. */
  "memberQueueAgeMs",
  "intentQueueAgeMs",
  "eventQueueAgeMs",
  "queryQueueAgeMs",
  /** Members that were asked to acknowledge a beacon. */
  "beaconReceivers",
  /** Time until the end of the admission ticket: ms; Infinity without one. */
  "ticketLeftMs",
  /** Zones that can be reached, this one included. 0 without `levels`, as all of these. */
  "zones",
  "lostZones",
  /** Living members of all zones. */
  "allMembers",
  /** Regions, and living members in that of this node. 0 without one. */
  "regions",
  "regionMembers",
  /** 1 or 0. */
  "isBridge",
  /** Bytes of packets between this node and other bridges. */
  "bridgeBytesSent",
  "bridgeBytesReceived",
] as const;

type MeasureName = (typeof measureNames)[number];

export type NodeMeasures = Readonly<Record<MeasureName, number>> & Readonly<Record<HistogramName, HistogramValues>>;

/** The measures of a node with other zones. */
export type LevelsMeasures = Pick<
  NodeMeasures,
  | "zones"
  | "lostZones"
  | "allMembers"
  | "regions"
  | "regionMembers"
  | "isBridge"
  | "bridgeBytesSent"
  | "bridgeBytesReceived"
>;

const noLevels: LevelsMeasures = {
  zones: 0,
  lostZones: 0,
  allMembers: 0,
  regions: 0,
  regionMembers: 0,
  isBridge: 0,
  bridgeBytesSent: 0,
  bridgeBytesReceived: 0,
};

/** The measures that a member of a raw pool has, too. */
export type PoolMeasures = Pick<
  NodeMeasures,
  | (typeof counterNames)[number]
  | (typeof eventCountNames)[number]
  | "suspects"
  | "exchangeAgeMs"
  | "memberQueueAgeMs"
  | "probeRtt"
  | "loopDelay"
>;

/** The numbers that members of all pools have. */
export interface PoolNumbers {
  readonly stats: Pick<NodeStats, keyof NodeStats & keyof MemberlistStats>;
  readonly measures: PoolMeasures;
}

/** All numbers of a node: the source of its metrics. */
export interface NodeNumbers {
  readonly stats: NodeStats;
  readonly measures: NodeMeasures;
  members(): readonly Member[];
}

/** The parts of a node that measure. */
export interface MeasuredParts {
  readonly machine: ExtendedSerf;
  readonly events: EventCounts;
  readonly beacons: Pick<Beacons, "receivers" | "delay">;
  readonly loopDelay: HistogramValues;
  readonly levels: LevelsMeasures | undefined;
  readonly ticketLeftMs: number;
}

export function poolMeasuresOf(swim: Swim, events: EventCounts, loopDelay: HistogramValues, now: number): PoolMeasures {
  const counters = Object.fromEntries(counterNames.map((name) => [name, swim.counters[name]]));
  return {
    ...(counters as Record<(typeof counterNames)[number], number>),
    ...events.counts,
    suspects: swim.suspectCount,
    exchangeAgeMs: now - swim.exchangedAt,
    memberQueueAgeMs: swim.queueAgeMs("member", now),
    probeRtt: events.probeRtt,
    loopDelay,
  };
}

export function measuresOf(
  { machine, events, beacons, loopDelay, levels, ticketLeftMs }: MeasuredParts,
  now: number,
): NodeMeasures {
  const { serf, swim } = machine;
  const ages = serf.queueAgesMs(now);
  const recentlyLeft = swim.leftCount;
  return {
    ...poolMeasuresOf(swim, events, loopDelay, now),
    recentlyDead: swim.memberCount - swim.aliveCount - recentlyLeft,
    recentlyLeft,
    flaps: serf.stats().flaps,
    intentQueueAgeMs: ages.intentQueue,
    eventQueueAgeMs: ages.eventQueue,
    queryQueueAgeMs: ages.queryQueue,
    beaconReceivers: beacons.receivers,
    ticketLeftMs,
    ...(levels ?? noLevels),
    writeDelay: events.writeDelay,
    beaconDelay: beacons.delay,
  };
}

/** Numbers in the packed form: the measures, then for each histogram its buckets and their sum. */
export const packedMeasures =
  measureNames.length + histogramNames.reduce((sum, name) => sum + histogramLimits[name].length + 2, 0);

/** Writes the measures into `out`, which has `packedMeasures` elements. */
export function packMeasures(measures: NodeMeasures, out: Float64Array): void {
  let at = 0;
  for (const name of measureNames) out[at++] = measures[name];
  for (const name of histogramNames) {
    const { counts, sumMs } = measures[name];
    out.set(counts, at);
    at += counts.length;
    out[at++] = sumMs;
  }
}

export function unpackMeasures(packed: Float64Array): NodeMeasures {
  const measures: Record<string, number | HistogramValues> = {};
  for (const [i, name] of measureNames.entries()) measures[name] = packed[i]!;
  let at = measureNames.length;
  for (const name of histogramNames) {
    const end = at + histogramLimits[name].length + 1;
    measures[name] = { counts: packed.slice(at, end), sumMs: packed[end]! };
    at = end + 1;
  }
  return measures as NodeMeasures;
}
