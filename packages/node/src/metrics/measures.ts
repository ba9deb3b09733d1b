/**
 * The numbers that only metrics use, in addition to `NodeStats`: as an object, and packed into an array that the worker of an
 * isolated node shares with the main thread.
 */

import type { Swim, SwimCounters } from "@hearsay/core";
import { ConnectionTable } from "@hearsay/mesh/connections/connection-table";
import { PacketCopies } from "@hearsay/mesh/connections/packet-copies";
import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { HealthReason, NodeStats } from "../api/api.ts";
import type { MemberlistStats } from "../api/memberlist-api.ts";
import type { StreamTraffic } from "../network/stream-meter.ts";
import {
  Histogram,
  type HistogramName,
  type HistogramValues,
  histogramLimits,
  histogramNames,
} from "../time/histogram.ts";
import type { Beacons } from "./beacons.ts";
import { type EventCounts, eventCountNames } from "./event-counts.ts";
import { type FeatureLimits, limitMeasures } from "./limits.ts";
import type { ByLabel } from "./metric-table.ts";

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
  /** See `ReplacedMembers`. */
  "replaced",
  "settled",
  /** Time since the last successful push/pull, or since the start: ms. */
  "exchangeAgeMs",
  /** See `Lateness.ms`; and 1 if the lateness lasts, else 0. */
  "latenessMs",
  "latenessLasts",
  /** See `Swim.lagMs`. */
  "lagMs",
  /** Age of the oldest broadcast in each queue: ms. */
  "memberQueueAgeMs",
  "intentQueueAgeMs",
  "eventQueueAgeMs",
  "queryQueueAgeMs",
  /** Members that were asked to acknowledge a beacon. */
  "beaconReceivers",
  /** See `StreamTraffic`. */
  "streamBytesSent",
  "streamBytesReceived",
  /** Long-lived connections. */
  "connections",
  "connectionsLost",
  "connectionBytesSent",
  "connectionBytesReceived",
  "connectionQueueBytes",
  "packetCopiesSent",
] as const;

type MeasureName = (typeof measureNames)[number];

export type NodeMeasures = Readonly<Record<MeasureName, number>> & Readonly<Record<HistogramName, HistogramValues>>;

/** The measures of a feature. */
export type Measures = Readonly<Record<string, number | HistogramValues>>;

/** The measures that a member of a raw pool has, too. */
export type PoolMeasures = Pick<
  NodeMeasures,
  | (typeof counterNames)[number]
  | (typeof eventCountNames)[number]
  | keyof StreamTraffic
  | "suspects"
  | "exchangeAgeMs"
  | "lagMs"
  | "latenessMs"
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
export interface NodeNumbers<OfFeature = unknown> {
  readonly stats: NodeStats;
  readonly measures: NodeMeasures & OfFeature;
  readonly reasons: readonly HealthReason[];
  /** See `ZoneCounts`. */
  zones(): ByLabel;
}

/** The parts of a node that measure. */
interface MeasuredParts {
  readonly machine: ExtendedSerf;
  readonly traffic: StreamTraffic;
  readonly events: EventCounts;
  readonly replaced: number;
  readonly settled: number;
  readonly beacons: Pick<Beacons, "receivers" | "delay">;
  readonly loopDelay: HistogramValues;
}

export function poolMeasuresOf(
  swim: Swim,
  traffic: StreamTraffic,
  events: EventCounts,
  loopDelay: HistogramValues,
  now: number,
): PoolMeasures {
  const counters = Object.fromEntries(counterNames.map((name) => [name, swim.counters[name]]));
  return {
    ...(counters as Record<(typeof counterNames)[number], number>),
    ...events.counts,
    streamBytesSent: traffic.streamBytesSent,
    streamBytesReceived: traffic.streamBytesReceived,
    suspects: swim.suspectCount,
    exchangeAgeMs: now - swim.exchangedAt,
    lagMs: swim.lagMs,
    latenessMs: swim.lateness.ms(now),
    memberQueueAgeMs: swim.queueAgeMs("member", now),
    probeRtt: events.probeRtt,
    loopDelay,
  };
}

export function measuresOf(
  { machine, traffic, events, replaced, settled, beacons, loopDelay }: MeasuredParts,
  now: number,
): NodeMeasures {
  const { serf, swim } = machine;
  const ages = serf.queueAgesMs(now);
  const recentlyLeft = swim.leftCount;
  const table = machine.scope.find(ConnectionTable);
  const { lost = 0, bytesSent = 0, bytesReceived = 0, queuedBytes = 0 } = table?.counters ?? {};
  return {
    ...poolMeasuresOf(swim, traffic, events, loopDelay, now),
    latenessLasts: Number(swim.lateness.lasts(now)),
    connections: table?.size ?? 0,
    connectionsLost: lost,
    connectionQueueBytes: queuedBytes,
    connectionBytesSent: bytesSent,
    connectionBytesReceived: bytesReceived,
    packetCopiesSent: machine.scope.find(PacketCopies)?.sent ?? 0,
    recentlyDead: swim.memberCount - swim.aliveCount - recentlyLeft,
    recentlyLeft,
    replaced,
    settled,
    flaps: serf.stats().flaps,
    intentQueueAgeMs: ages.intentQueue,
    eventQueueAgeMs: ages.eventQueue,
    queryQueueAgeMs: ages.queryQueue,
    beaconReceivers: beacons.receivers,
    beaconDelay: beacons.delay,
  };
}

/** All measures of a node that has measured nothing. The packed form has the same order. */
export function initialMeasures(features: readonly (FeatureLimits & { readonly measures?: Measures })[]): NodeMeasures {
  return Object.assign(
    Object.fromEntries(measureNames.map((name) => [name, 0])),
    Object.fromEntries(histogramNames.map((name) => [name, new Histogram(histogramLimits[name])])),
    ...features.map(({ measures }) => measures),
    limitMeasures(features),
  );
}

/** A histogram becomes its buckets and their sum. @param initial see `initialMeasures`; it also has the values of missing measures */
export function packMeasures(measures: Measures, initial: Measures): number[] {
  return Object.values({ ...initial, ...measures }).flatMap((value) =>
    typeof value === "number" ? value : [...Array.from(value.counts), value.sumMs],
  );
}

/** The inverse of `packMeasures`, as a view: each property reads the array when it is used. */
export function unpackMeasures(packed: Float64Array, initial: Measures): NodeMeasures {
  const view = {} as NodeMeasures;
  let end = 0;
  for (const [name, like] of Object.entries(initial)) {
    const start = end;
    const last = typeof like === "number" ? start : start + like.counts.length;
    const get = () => (last === start ? packed[last] : { counts: packed.slice(start, last), sumMs: packed[last] });
    Object.defineProperty(view, name, { get, enumerable: true });
    end = last + 1;
  }
  return view;
}
