/** The metrics of a node: their names, types and meaning. `docs/production/metrics.md` has the same table. */

import type { MetricFamily } from "../api/metric-api.ts";
import { histogramLimits } from "../time/histogram.ts";
import { type FeatureLimits, limitMetric } from "./limits.ts";
import type { Measures, NodeNumbers, PoolNumbers } from "./measures.ts";
import { counter, gauge, type MetricSpec, readMetrics } from "./metric-table.ts";
import { serfMetricSpecs } from "./serf-names.ts";

/** What a feature adds to the metrics of a node. */
export interface FeatureMetrics extends FeatureLimits {
  /** Its numbers for metrics and health, with the values that they have on a node that does not use the feature. */
  readonly measures?: Measures;
  /** Its metrics, which read `NodeNumbers`. `docs/production/metrics.md` has the same table. */
  metrics?(): readonly MetricSpec<never>[];
  /** Name of the metric that they follow. Default: the last one. */
  readonly metricsAfter?: string;
}

export const healthMetric: MetricSpec<Pick<NodeNumbers, "reasons">> = {
  name: "hearsay_health_reason",
  type: "gauge",
  label: "code",
  help: "1 for each present health reason. A node without a reason has no sample.",
  read: ({ reasons }) => Object.fromEntries(reasons.map(({ code }) => [code, 1])),
};

export function nodeMetrics(
  numbers: NodeNumbers,
  serfNames: boolean,
  features: readonly FeatureMetrics[],
): MetricFamily[] {
  return readMetrics([...nodeMetricSpecs(features), ...(serfNames ? serfMetricSpecs() : [])], numbers);
}

/** Created at each use, because most nodes never need the table. */
export function nodeMetricSpecs(features: readonly FeatureMetrics[]): readonly MetricSpec<NodeNumbers>[] {
  const specs: MetricSpec<NodeNumbers>[] = [
    ...poolMetricSpecs(),
    ...serfLayerSpecs(),
    healthMetric,
    limitMetric(features),
  ];
  for (const { metrics, metricsAfter } of features) {
    const at = specs.findIndex(({ name }) => name === metricsAfter) + 1 || specs.length;
    specs.splice(at, 0, ...((metrics?.() ?? []) as MetricSpec<NodeNumbers>[]));
  }
  return specs;
}

/** Metrics of the failure detector and of gossip, which members of raw pools have, too. */
export function poolMetricSpecs(): readonly MetricSpec<PoolNumbers>[] {
  return [
    gauge("hearsay_members_suspected", "suspects", "Members that are suspected now. They also count as alive."),
    gauge(
      "hearsay_health_score",
      "healthScore",
      "Lifeguard's local health score: 0 is healthy. Above 0, this node itself may be slow.",
    ),
    counter("hearsay_probes_total", "probes", "Probes of other members."),
    counter(
      "hearsay_probe_failures_total",
      "probesFailed",
      "Probes that got no ack to their direct, indirect or TCP pings.",
    ),
    counter(
      "hearsay_indirect_pings_total",
      "indirectPings",
      "Indirect pings that this node requested after a direct ping got no ack.",
    ),
    {
      name: "hearsay_probe_rtt_seconds",
      type: "histogram",
      limits: histogramLimits.probeRtt,
      help: "Round-trip time of direct pings that were answered within the probe timeout.",
      read: ({ measures }) => measures.probeRtt,
    },
    counter(
      "hearsay_suspicions_total",
      "suspicions",
      "Suspicions started by this node's failed probes or by messages from other members.",
    ),
    counter("hearsay_suspicion_confirmations_total", "confirmations", "Confirmations of existing suspicions."),
    counter("hearsay_suspicions_refuted_total", "suspicionsRefuted", "Suspicions that the suspected member refuted."),
    counter("hearsay_deaths_total", "deaths", "Members declared dead, by this node or by another member."),
    counter(
      "hearsay_refutations_total",
      "refutations",
      "Times that this node refuted a claim that it was suspect or dead.",
    ),
    counter("hearsay_stalls_total", "stalls", "Pauses of this process that were long enough to leave acks unread."),
    {
      name: "hearsay_event_loop_delay_seconds",
      type: "histogram",
      limits: histogramLimits.loopDelay,
      help: "How late the protocol's timer fired. All nodes in a thread share this timer.",
      read: ({ measures }) => measures.loopDelay,
    },
    {
      name: "hearsay_lateness_seconds",
      type: "gauge",
      help: "The longest delay of a timer in the last 10 s, or the duration of a backlog of unread packets.",
      read: ({ measures }) => measures.latenessMs / 1000,
    },
    {
      name: "hearsay_pool_lag_seconds",
      type: "gauge",
      help: "The longest recent wait for an ack, a refutation or this node's event loop.",
      read: ({ measures }) => measures.lagMs / 1000,
    },
    counter("hearsay_packets_sent_total", "packetsSent", "UDP packets sent."),
    counter("hearsay_packets_received_total", "packetsReceived", "UDP packets received."),
    counter("hearsay_sent_bytes_total", "bytesSent", "Bytes of the UDP packets sent."),
    counter("hearsay_received_bytes_total", "bytesReceived", "Bytes of the UDP packets received."),
    counter("hearsay_send_failures_total", "sendFailures", "UDP packets that the system refused to send."),
    counter(
      "hearsay_stream_sent_bytes_total",
      "streamBytesSent",
      "Bytes written to short TCP streams, which carry push/pulls, large values and repairs.",
    ),
    counter("hearsay_stream_received_bytes_total", "streamBytesReceived", "Bytes read from short TCP streams."),
    counter("hearsay_streams_opened_total", "streamsSent", "TCP connections that this node opened to members."),
    counter(
      "hearsay_streams_accepted_total",
      "streamsReceived",
      "TCP connections that this node accepted from members.",
    ),
    {
      name: "hearsay_dropped_messages_total",
      type: "counter",
      label: "reason",
      help: "Input from the network that was dropped. docs/reference/warnings.md#drop-reasons explains the reasons.",
      read: ({ stats }) => stats.drops,
    },
    counter("hearsay_push_pulls_total", "pushPulls", "Push/pull exchanges that this node started."),
    counter(
      "hearsay_push_pull_failures_total",
      "pushPullFailures",
      "Failed push/pull exchanges that this node started.",
    ),
    {
      name: "hearsay_push_pull_age_seconds",
      type: "gauge",
      help: "Time since the last successful push/pull, or since the node started if none has succeeded.",
      read: ({ measures }) => measures.exchangeAgeMs / 1000,
    },
    {
      name: "hearsay_encrypted",
      type: "gauge",
      help: "1 if this node encrypts its messages, otherwise 0.",
      read: ({ stats }) => Number(stats.encrypted),
    },
  ];
}

/** Metrics of Serf's layer, and those that depend on Serf's member statuses and queues. */
export function serfLayerSpecs(): readonly MetricSpec<NodeNumbers>[] {
  return [
    {
      name: "hearsay_members",
      type: "gauge",
      label: "status",
      help: "Known members by status, this node included.",
      read: ({ stats: { alive, failed, left } }) => ({ alive, failed, left }),
    },
    {
      name: "hearsay_member_events_total",
      type: "counter",
      label: "event",
      help: "Member events that this node has seen.",
      read: ({ measures: { joins, leaves, failures, updates, removals } }) => ({
        join: joins,
        leave: leaves,
        failed: failures,
        update: updates,
        reap: removals,
      }),
    },
    gauge("hearsay_members_replaced", "replaced", "Failed members that have a successor, or were shells."),
    counter("hearsay_member_flaps_total", "flaps", "Times that a failed member returned within 60 s."),
    {
      name: "hearsay_members_by_zone",
      type: "gauge",
      label: "zone",
      help: "Living members per `zone` tag. With over 32 zones, all but the 31 largest are summed as `others`.",
      read: ({ zones }) => zones(),
    },
    gauge("hearsay_watchers", "watchers", "Members that hold an idle connection to this node to detect its crash."),
    gauge(
      "hearsay_connections",
      "connections",
      "Long-lived TCP connections to members, including connections still in the handshake.",
    ),
    counter(
      "hearsay_connections_lost_total",
      "connectionsLost",
      "Long-lived connections that were cut off or fell silent.",
    ),
    counter(
      "hearsay_packet_copies_sent_total",
      "packetCopiesSent",
      "Packets also sent over TCP, because UDP does not pass.",
    ),
    counter("hearsay_connection_sent_bytes_total", "connectionBytesSent", "Bytes written to long-lived connections."),
    counter(
      "hearsay_connection_received_bytes_total",
      "connectionBytesReceived",
      "Bytes read from long-lived connections.",
    ),
    gauge("hearsay_connection_queue_bytes", "connectionQueueBytes", "Bytes queued on long-lived connections."),
    {
      name: "hearsay_queue_length",
      type: "gauge",
      label: "queue",
      help: "Broadcasts that wait to be sent.",
      read: ({ stats }) => ({
        member: stats.memberQueue,
        intent: stats.intentQueue,
        event: stats.eventQueue,
        query: stats.queryQueue,
      }),
    },
    {
      name: "hearsay_queue_age_seconds",
      type: "gauge",
      label: "queue",
      help: "Age of the oldest queued broadcast; 0 if the queue is empty.",
      read: ({ measures }) => ({
        member: measures.memberQueueAgeMs / 1000,
        intent: measures.intentQueueAgeMs / 1000,
        event: measures.eventQueueAgeMs / 1000,
        query: measures.queryQueueAgeMs / 1000,
      }),
    },
    counter("hearsay_beacon_receivers_total", "beaconReceivers", "Acks that this node's beacons requested."),
    {
      name: "hearsay_beacon_delay_seconds",
      type: "histogram",
      limits: histogramLimits.beaconDelay,
      help: "Time from gossiping a beacon to receiving a member's ack.",
      read: ({ measures }) => measures.beaconDelay,
    },
    counter("hearsay_user_events_total", "userEvents", "User events delivered to this node, its own included."),
    counter("hearsay_queries_total", "queries", "Queries delivered to this node, its own included."),
    {
      name: "hearsay_lamport_time",
      type: "gauge",
      label: "clock",
      help: "Lamport times of Serf's clocks.",
      read: ({ stats }) => ({ member: stats.memberTime, event: stats.eventTime, query: stats.queryTime }),
    },
    counter(
      "hearsay_coordinate_resets_total",
      "coordinateResets",
      "Resets of this node's network coordinate because it had become invalid.",
    ),
  ];
}
