/** The metrics of a node's Socket.IO servers. */

import { counter, gauge, type MetricSpec } from "@hearsay/node/metrics/metric-table";

/** The counts of all servers of a node, including those that have closed. */
export class ServerCounts {
  published = 0;
  delivered = 0;
  readonly missed = { "not-kept": 0, "sender-ended": 0 };
  readonly recoveries = { recovered: 0, failed: 0 };
}

/** The link to another server. */
export interface LinkActivity {
  readonly key: string;
  readonly member: string;
  readonly state: "up" | "down" | "failed";
  readonly queuedBytes: number;
  /** Time for which the link has been down, or the server has owed an answer. */
  readonly silentMs: number;
}

interface ServerNumbers {
  readonly stats: ServerCounts;
  readonly measures: { readonly queuedBytes: number };
}

export const socketIoMetricSpecs = (): readonly MetricSpec<ServerNumbers>[] => [
  counter("hearsay_socket_io_published_total", "published", "Broadcasts and other calls for the other servers."),
  counter("hearsay_socket_io_delivered_total", "delivered", "Calls received from other servers."),
  {
    name: "hearsay_socket_io_missed_total",
    type: "counter",
    label: "cause",
    help: "Lost calls of other servers; an upper bound with routing.",
    read: ({ stats }) => stats.missed,
  },
  {
    name: "hearsay_socket_io_recoveries_total",
    type: "counter",
    label: "result",
    help: "Attempts of clients to recover a session.",
    read: ({ stats }) => stats.recoveries,
  },
  gauge("hearsay_socket_io_queue_bytes", "queuedBytes", "Bytes that wait for the slowest server."),
];
