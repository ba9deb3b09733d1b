/** The interface between the RPC server and its agent. */

import type { Health, HearsayNode, JoinResult, Logger, MetricsOptions } from "@hearsay/node";
import type { AgentEvent } from "../agent-event.ts";
import type { AgentConfig } from "../config/config.ts";
import type { LogRingBuffer } from "../log/log-ring-buffer.ts";

/** The output of `stats` and `info`: groups of named values, all of them text. */
export type StatGroups = Readonly<Record<string, Readonly<Record<string, string>>>>;

export interface RpcHost {
  readonly node: HearsayNode;
  readonly log: Logger;
  readonly logBuffer: LogRingBuffer;
  /** The configuration in force. */
  readonly config: AgentConfig;
  /** A feature's object that lasts as long as the agent. The first call creates it. */
  service<T>(kind: new (node: never) => T): T;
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
}
