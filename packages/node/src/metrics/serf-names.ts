/**
 * The metrics that Serf and memberlist have, too, under the names that their library go-metrics gives to Prometheus
 * (`flattenKey` in go-metrics prometheus.go). They have no type suffixes such as `_total`.
 */

import type { NodeNumbers } from "./measures.ts";
import type { ByLabel, MetricSpec } from "./metric-table.ts";

type Read = (numbers: NodeNumbers) => number;

const counters: readonly (readonly [name: string, help: string, read: Read])[] = [
  ["memberlist_msg_alive", "Alive messages that changed the member list.", ({ measures }) => measures.aliveClaims],
  ["memberlist_msg_suspect", "Suspicions of members that began.", ({ measures }) => measures.suspicions],
  ["memberlist_msg_dead", "Members that were declared dead or left.", ({ measures }) => measures.deadClaims],
  ["memberlist_tcp_accept", "TCP connections accepted.", ({ stats }) => stats.streamsReceived],
  ["memberlist_tcp_connect", "TCP connections opened.", ({ stats }) => stats.streamsSent],
  ["memberlist_udp_received", "Bytes of the UDP packets received.", ({ stats }) => stats.bytesReceived],
  ["memberlist_udp_sent", "Bytes of the UDP packets sent.", ({ stats }) => stats.bytesSent],
  ["serf_events", "User events delivered to this node.", ({ measures }) => measures.userEvents],
  ["serf_member_failed", "Members that failed.", ({ measures }) => measures.failures],
  ["serf_member_flap", "Returns of members soon after they had failed.", ({ measures }) => measures.flaps],
  ["serf_member_join", "Members that joined or returned.", ({ measures }) => measures.joins],
  ["serf_member_left", "Members that left gracefully.", ({ measures }) => measures.leaves],
  ["serf_member_update", "Members that changed their tags or address.", ({ measures }) => measures.updates],
  ["serf_queries", "Queries delivered to this node.", ({ measures }) => measures.queries],
];

/** In Go these are summaries of samples taken now and then; here each quantile is the present length. */
const queues: readonly (readonly [name: string, help: string, read: Read])[] = [
  ["memberlist_queue_broadcasts", "Waiting membership broadcasts.", ({ stats }) => stats.memberQueue],
  ["serf_queue_Event", "Waiting user events.", ({ stats }) => stats.eventQueue],
  ["serf_queue_Intent", "Waiting join and leave intents.", ({ stats }) => stats.intentQueue],
  ["serf_queue_Query", "Waiting queries.", ({ stats }) => stats.queryQueue],
];

export function serfMetricSpecs(): readonly MetricSpec<NodeNumbers>[] {
  return [
    {
      name: "memberlist_health_score",
      type: "gauge",
      help: "Local health score of Lifeguard: 0 is healthy.",
      read: ({ stats }) => stats.healthScore,
    },
    {
      name: "memberlist_node_instances",
      type: "gauge",
      label: "node_state",
      help: "Known members by the state of the failure detector.",
      read: ({ stats, measures: { suspects, recentlyDead, recentlyLeft } }) => ({
        alive: stats.alive - suspects,
        suspect: suspects,
        dead: recentlyDead,
        left: recentlyLeft,
      }),
    },
    ...counters.map(([name, help, read]) => ({ name, help, read, type: "counter" as const })),
    ...queues.map(([name, help, read]) => ({
      ...{ name, help, type: "summary" as const, label: "quantile" },
      read: (numbers: NodeNumbers): ByLabel => {
        const length = read(numbers);
        return { "0.5": length, "0.9": length, "0.99": length };
      },
    })),
  ];
}
