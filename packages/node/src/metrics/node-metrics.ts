/** The metrics of a node: their names, types and meaning. `docs/metrics.md` has the same table. */

import type { FeatureTables } from "../feature-tables.ts";
import { histogramLimits } from "./histogram.ts";
import type { NodeNumbers, PoolNumbers } from "./measures.ts";
import type { MetricFamily } from "./metric-api.ts";
import { type MetricSpec, readMetrics } from "./metric-table.ts";
import { serfMetricSpecs } from "./serf-names.ts";
import { zoneCounts } from "./zone-counts.ts";

export function nodeMetrics(
  numbers: NodeNumbers,
  serfNames: boolean,
  features: readonly FeatureTables[],
): MetricFamily[] {
  return readMetrics([...nodeMetricSpecs(features), ...(serfNames ? serfMetricSpecs() : [])], numbers);
}

/** Created at each use, because most nodes never need the table. */
export function nodeMetricSpecs(features: readonly FeatureTables[]): readonly MetricSpec<NodeNumbers>[] {
  const specs: MetricSpec<NodeNumbers>[] = [...poolMetricSpecs(), ...serfLayerSpecs()];
  for (const { metrics, metricsAfter } of features) {
    const at = specs.findIndex(({ name }) => name === metricsAfter) + 1 || specs.length;
    specs.splice(at, 0, ...((metrics?.() ?? []) as MetricSpec<NodeNumbers>[]));
  }
  return specs;
}

/** Metrics of the failure detector and of gossip, which members of raw pools have, too. */
export function poolMetricSpecs(): readonly MetricSpec<PoolNumbers>[] {
  return [
    {
      name: "hearsay_members_suspected",
      type: "gauge",
      help: "Members that are suspected now. They also count as alive.",
      read: ({ measures }) => measures.suspects,
    },
    {
      name: "hearsay_health_score",
      type: "gauge",
      help: "Local health score of Lifeguard: 0 is healthy. Above 0, this node itself may be slow.",
      read: ({ stats }) => stats.healthScore,
    },
    {
      name: "hearsay_probes_total",
      type: "counter",
      help: "Probes of other members.",
      read: ({ measures }) => measures.probes,
    },
    {
      name: "hearsay_probe_failures_total",
      type: "counter",
      help: "Probes without any ack, neither direct nor indirect nor over TCP.",
      read: ({ measures }) => measures.probesFailed,
    },
    {
      name: "hearsay_indirect_pings_total",
      type: "counter",
      help: "Requests to other members to ping a member that had not answered this node.",
      read: ({ measures }) => measures.indirectPings,
    },
    {
      name: "hearsay_probe_rtt_seconds",
      type: "histogram",
      limits: histogramLimits.probeRtt,
      help: "Round-trip time of direct pings that were answered within the probe timeout.",
      read: ({ measures }) => measures.probeRtt,
    },
    {
      name: "hearsay_suspicions_total",
      type: "counter",
      help: "Suspicions of members that began, by this node's probes or by messages of other members.",
      read: ({ measures }) => measures.suspicions,
    },
    {
      name: "hearsay_suspicion_confirmations_total",
      type: "counter",
      help: "Further members that confirmed a suspicion.",
      read: ({ measures }) => measures.confirmations,
    },
    {
      name: "hearsay_suspicions_refuted_total",
      type: "counter",
      help: "Suspicions that the suspected member refuted.",
      read: ({ measures }) => measures.suspicionsRefuted,
    },
    {
      name: "hearsay_deaths_total",
      type: "counter",
      help: "Members declared dead, by this node or by another member.",
      read: ({ measures }) => measures.deaths,
    },
    {
      name: "hearsay_refutations_total",
      type: "counter",
      help: "Refutations by this node: other members suspected it, or had declared it dead.",
      read: ({ measures }) => measures.refutations,
    },
    {
      name: "hearsay_stalls_total",
      type: "counter",
      help: "Times that this process did not run for so long that acks may have been unread.",
      read: ({ measures }) => measures.stalls,
    },
    {
      name: "hearsay_event_loop_delay_seconds",
      type: "histogram",
      limits: histogramLimits.loopDelay,
      help: "How much later than planned the timer of the protocol thread fired. All nodes of a thread share the timer.",
      read: ({ measures }) => measures.loopDelay,
    },
    {
      name: "hearsay_packets_sent_total",
      type: "counter",
      help: "UDP packets sent.",
      read: ({ stats }) => stats.packetsSent,
    },
    {
      name: "hearsay_packets_received_total",
      type: "counter",
      help: "UDP packets received.",
      read: ({ stats }) => stats.packetsReceived,
    },
    {
      name: "hearsay_sent_bytes_total",
      type: "counter",
      help: "Bytes of the UDP packets sent.",
      read: ({ stats }) => stats.bytesSent,
    },
    {
      name: "hearsay_received_bytes_total",
      type: "counter",
      help: "Bytes of the UDP packets received.",
      read: ({ stats }) => stats.bytesReceived,
    },
    {
      name: "hearsay_send_failures_total",
      type: "counter",
      help: "UDP packets that the system refused to send.",
      read: ({ measures }) => measures.sendFailures,
    },
    {
      name: "hearsay_streams_opened_total",
      type: "counter",
      help: "TCP connections that this node opened to members.",
      read: ({ stats }) => stats.streamsSent,
    },
    {
      name: "hearsay_streams_accepted_total",
      type: "counter",
      help: "TCP connections that this node accepted from members.",
      read: ({ stats }) => stats.streamsReceived,
    },
    {
      name: "hearsay_dropped_messages_total",
      type: "counter",
      label: "reason",
      help: "Input from the network that was dropped. docs/limits.md explains the reasons.",
      read: ({ stats }) => stats.drops,
    },
    {
      name: "hearsay_push_pulls_total",
      type: "counter",
      help: "Exchanges of the full member list that this node started.",
      read: ({ measures }) => measures.pushPulls,
    },
    {
      name: "hearsay_push_pull_failures_total",
      type: "counter",
      help: "Exchanges of the full member list that this node started and that failed.",
      read: ({ measures }) => measures.pushPullFailures,
    },
    {
      name: "hearsay_push_pull_age_seconds",
      type: "gauge",
      help: "Time since the last successful exchange of the full member list with any member, or since the start.",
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
      help: "Changes of members that this node has seen.",
      read: ({ measures: { joins, leaves, failures, updates, removals } }) => ({
        join: joins,
        leave: leaves,
        failed: failures,
        update: updates,
        reap: removals,
      }),
    },
    {
      name: "hearsay_member_flaps_total",
      type: "counter",
      help: "Returns of members soon after they had failed.",
      read: ({ measures }) => measures.flaps,
    },
    {
      name: "hearsay_members_by_zone",
      type: "gauge",
      label: "zone",
      help: "Living members by their tag zone. Beyond 31 zones, the smaller ones count together as others.",
      read: ({ members }) => zoneCounts(members()),
    },
    {
      name: "hearsay_watchers",
      type: "gauge",
      help: "Members that watch this process by an idle connection.",
      read: ({ stats }) => stats.watchers,
    },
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
      help: "Age of the oldest broadcast that waits; 0 if none does.",
      read: ({ measures }) => ({
        member: measures.memberQueueAgeMs / 1000,
        intent: measures.intentQueueAgeMs / 1000,
        event: measures.eventQueueAgeMs / 1000,
        query: measures.queryQueueAgeMs / 1000,
      }),
    },
    {
      name: "hearsay_beacon_receivers_total",
      type: "counter",
      help: "Members that this node's beacons asked for an ack.",
      read: ({ measures }) => measures.beaconReceivers,
    },
    {
      name: "hearsay_beacon_delay_seconds",
      type: "histogram",
      limits: histogramLimits.beaconDelay,
      help: "Time from a beacon to the ack of a member that received it by gossip.",
      read: ({ measures }) => measures.beaconDelay,
    },
    {
      name: "hearsay_user_events_total",
      type: "counter",
      help: "User events delivered to this node, its own included.",
      read: ({ measures }) => measures.userEvents,
    },
    {
      name: "hearsay_queries_total",
      type: "counter",
      help: "Queries delivered to this node, its own included.",
      read: ({ measures }) => measures.queries,
    },
    {
      name: "hearsay_lamport_time",
      type: "gauge",
      label: "clock",
      help: "Lamport times of Serf's clocks.",
      read: ({ stats }) => ({ member: stats.memberTime, event: stats.eventTime, query: stats.queryTime }),
    },
    {
      name: "hearsay_coordinate_resets_total",
      type: "counter",
      help: "Resets of this node's network coordinate because it had become invalid.",
      read: ({ stats }) => stats.coordinateResets,
    },
  ];
}
