/** The metrics of a member of a raw pool, under the names of a node's metrics. */

import type { MemberlistStats } from "../api/memberlist-api.ts";
import type { MetricFamily } from "../api/metric-api.ts";
import type { PoolMeasures } from "./measures.ts";
import { type ByLabel, type MetricSpec, readMetrics } from "./metric-table.ts";
import { poolMetricSpecs, serfLayerSpecs } from "./node-metrics.ts";

interface RawNumbers {
  readonly stats: MemberlistStats;
  readonly measures: PoolMeasures;
  /** Age of the oldest broadcast of the application that waits: ms. */
  readonly messageQueueAgeMs: number;
}

export function rawMetrics(numbers: RawNumbers): MetricFamily[] {
  return readMetrics([...poolMetricSpecs(), ...labelled.map(specOf)], numbers);
}

type Labelled = readonly [name: string, read: (numbers: RawNumbers) => ByLabel];

/** Metrics whose labels have other values in a raw memberlist node. */
const labelled: readonly Labelled[] = [
  ["hearsay_members", ({ stats }) => ({ alive: stats.alive, failed: stats.dead, left: stats.left })],
  [
    "hearsay_member_events_total",
    ({ measures: { joins, leaves, failures, updates } }) => ({
      join: joins,
      leave: leaves,
      failed: failures,
      update: updates,
    }),
  ],
  ["hearsay_queue_length", ({ stats }) => ({ member: stats.memberQueue, message: stats.messageQueue })],
  [
    "hearsay_queue_age_seconds",
    ({ measures, messageQueueAgeMs }) => ({
      member: measures.memberQueueAgeMs / 1000,
      message: messageQueueAgeMs / 1000,
    }),
  ],
];

function specOf([name, read]: Labelled): MetricSpec<RawNumbers> {
  const { type, help, label } = serfLayerSpecs().find((spec) => spec.name === name)!;
  return { name, type, help, label, read } as MetricSpec<RawNumbers>;
}
