/** The metrics of an agent's node, event handlers, RPC clients, log and process. */
import type { BaseNode, HealthReason } from "@hearsay/node/api/api";
import type { MetricsOptions } from "@hearsay/node/api/metric-api";
import { counter, gauge, type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import { healthMetric } from "@hearsay/node/metrics/node-metrics";
import { metricsText } from "@hearsay/node/metrics/text";
import { VERSION } from "../version.ts";

/** The agent's own numbers. */
interface AgentNumbers {
  readonly handlerEventsLost: number;
  readonly handlerEventsWaiting: number;
  readonly rpcClients: number;
  readonly rpcConnections: number;
  readonly rpcRequests: number;
  readonly logLinesLost: number;
  /** The agent's health reasons, which include the reasons of its node. */
  readonly reasons: readonly HealthReason[];
}

export function agentMetricsText(node: BaseNode, numbers: AgentNumbers, options: MetricsOptions): string {
  const specs = options.serfNames ? [...agentMetricSpecs, ...serfSpecs] : agentMetricSpecs;
  const ofNode = node.metrics(options).filter(({ name }) => name !== healthMetric.name);
  return metricsText([
    ...ofNode,
    ...readMetrics([healthMetric], numbers),
    ...readMetrics(specs, { stats: numbers, measures: {} }),
  ]);
}

type Spec = MetricSpec<{ readonly stats: AgentNumbers; readonly measures: object }>;

/** The same counts under the names of Serf's agent. */
const serfSpecs: readonly Spec[] = [
  counter("agent_ipc_accept", "rpcConnections", "RPC connections accepted."),
  counter("agent_ipc_command", "rpcRequests", "RPC requests received."),
];

export const agentMetricSpecs: readonly Spec[] = [
  {
    name: "hearsay_build_info",
    type: "gauge",
    label: "version",
    help: "Always 1; the label has the version of Hearsay.",
    read: () => ({ [VERSION]: 1 }),
  },
  gauge("hearsay_handler_events_waiting", "handlerEventsWaiting", "Events queued behind a running event handler."),
  counter(
    "hearsay_handler_events_lost_total",
    "handlerEventsLost",
    "Events dropped because the queue of an event handler was full.",
  ),
  gauge("hearsay_rpc_clients", "rpcClients", "RPC clients that are connected now."),
  counter("hearsay_rpc_connections_total", "rpcConnections", "RPC connections accepted."),
  counter("hearsay_rpc_requests_total", "rpcRequests", "RPC requests received."),
  counter(
    "hearsay_log_lines_lost_total",
    "logLinesLost",
    "Log lines that could not be written, because the disk was full or the reader too slow.",
  ),
  {
    name: "process_cpu_seconds_total",
    type: "counter",
    help: "User and system CPU time of the process.",
    read: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  },
  {
    name: "process_resident_memory_bytes",
    type: "gauge",
    help: "Resident memory of the process.",
    read: () => {
      try {
        return process.memoryUsage.rss();
      } catch {
        // On Linux the call needs a free file descriptor.
        return undefined;
      }
    },
  },
  {
    name: "process_start_time_seconds",
    type: "gauge",
    help: "Start time of the process, in seconds since 1970.",
    read: () => performance.timeOrigin / 1000,
  },
];
