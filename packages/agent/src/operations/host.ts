/** The interface between the servers of RPC and HTTP and their agent. */

import type { BaseNode, Health, JoinResult, Logger } from "@hearsay/node/api/api";
import type { MetricsOptions } from "@hearsay/node/api/metric-api";
import type { AgentEvent } from "../agent-event.ts";
import type { AgentConfig } from "../config/config.ts";
import type { LogRingBuffer } from "../log/log-ring-buffer.ts";
import type { Context, OperationTable } from "./operation.ts";

/** The output of `stats` and `info`: groups of named values, all of them text. */
export type StatGroups = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface RpcHost {
  readonly node: BaseNode;
  readonly log: Logger;
  readonly logBuffer: LogRingBuffer;
  /** The configuration in force. */
  readonly config: AgentConfig;
  /** The tables of the features. */
  readonly operations: readonly OperationTable[];
  readonly service: Context<never>["service"];
  join(targets: readonly string[], replay: boolean): Promise<JoinResult>;
  forceLeave(name: string, prune: boolean): Promise<void>;
  /** Leaves the pool gracefully, which takes seconds. */
  leave(): Promise<void>;
  /** Called when the answer to `leave` has been sent. The agent may then end. */
  afterLeave(): void;
  /** Removes the tags in `remove`, then adds those in `set`. */
  changeTags(set: Readonly<Record<string, string>>, remove: readonly string[]): Promise<void>;
  stats(): StatGroups;
  health(): Health;
  /** The files of `hearsay debug`, without secrets. */
  debugFiles(): Promise<Readonly<Record<string, string>>>;
  /** The agent's metrics in Prometheus' text format. */
  metrics(options: MetricsOptions): Promise<string>;
  /** Calls `listener` for each event, coalesced as in Serf's agent, until the returned function is called. */
  follow(listener: (event: AgentEvent) => void): () => void;
  /** The listeners of `follow` get member events only after this call. */
  wantMembers(): void;
}

/** The agent has a feature's table only if its node has that feature. */
export function contextOf(host: RpcHost, signal: AbortSignal): Context<never> {
  const { node, config, log } = host;
  return { node: node as never, config, log, signal, service: (kind) => host.service(kind) };
}
