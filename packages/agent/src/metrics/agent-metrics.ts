/** The metrics of an agent: those of its node, and those of its event handlers, RPC clients, log and process. */
import type { BaseNode } from "@hearsay/node/api";
import type { MetricsOptions } from "@hearsay/node/metrics/metric-api";
import { type MetricSpec, readMetrics } from "@hearsay/node/metrics/metric-table";
import { metricsText } from "@hearsay/node/metrics/text";
import { VERSION } from "../version.ts";

/** The agent's own numbers. */
export interface AgentNumbers {
  readonly handlerEventsLost: number;
  readonly handlerEventsWaiting: number;
  readonly rpcClients: number;
  readonly rpcConnections: number;
  readonly rpcRequests: number;
  readonly logLinesLost: number;
}

export function agentMetricsText(node: BaseNode, numbers: AgentNumbers, options: MetricsOptions): string {
  const specs = options.serfNames ? [...agentMetricSpecs, ...serfSpecs] : agentMetricSpecs;
  return metricsText([...node.metrics(options), ...readMetrics(specs, numbers)]);
}

/** The same counts under the names of Serf's agent. */
const serfSpecs: readonly MetricSpec<AgentNumbers>[] = [
  {
    name: "agent_ipc_accept",
    type: "counter",
    help: "RPC connections accepted.",
    read: (agent) => agent.rpcConnections,
  },
  {
    name: "agent_ipc_command",
    type: "counter",
    help: "RPC requests received.",
    read: (agent) => agent.rpcRequests,
  },
];

export const agentMetricSpecs: readonly MetricSpec<AgentNumbers>[] = [
  {
    name: "hearsay_build_info",
    type: "gauge",
    label: "version",
    help: "Always 1; the label has the version of Hearsay.",
    read: () => ({ [VERSION]: 1 }),
  },
  {
    name: "hearsay_handler_events_waiting",
    type: "gauge",
    help: "Events that wait for a running event handler.",
    read: (agent) => agent.handlerEventsWaiting,
  },
  {
    name: "hearsay_handler_events_lost_total",
    type: "counter",
    help: "Events dropped because the queue of an event handler was full.",
    read: (agent) => agent.handlerEventsLost,
  },
  {
    name: "hearsay_rpc_clients",
    type: "gauge",
    help: "RPC clients that are connected now.",
    read: (agent) => agent.rpcClients,
  },
  {
    name: "hearsay_rpc_connections_total",
    type: "counter",
    help: "RPC connections accepted.",
    read: (agent) => agent.rpcConnections,
  },
  {
    name: "hearsay_rpc_requests_total",
    type: "counter",
    help: "RPC requests received.",
    read: (agent) => agent.rpcRequests,
  },
  {
    name: "hearsay_log_lines_lost_total",
    type: "counter",
    help: "Log lines that could not be written, because the disk was full or the reader too slow.",
    read: (agent) => agent.logLinesLost,
  },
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
    read: () => process.memoryUsage.rss(),
  },
  {
    name: "process_start_time_seconds",
    type: "gauge",
    help: "Start of the process: seconds since 1970.",
    read: () => performance.timeOrigin / 1000,
  },
];
