/** The contract between the agent with its command line and the features. The agent knows features only through it. */

import type { BaseNode, Logger, NodeStats } from "@hearsay/node/api/api";
import type { NodeError } from "@hearsay/node/api/errors";
import type { BaseOptions } from "@hearsay/node/api/options-api";
import type { CommandSpec } from "../cli/spec.ts";
import type { AgentConfig, SettingGroup } from "../config/config.ts";
import type { OperationTable } from "../operations/operation.ts";

/** Every command line loads this object, so all code is behind its functions. */
export interface AgentFeature {
  readonly commands?: readonly CommandSpec[];
  agent?(): Promise<{ readonly part: AgentPart }>;
  /** What clients can ask over the RPC and HTTP. */
  operations?(): Promise<OperationTable>;
}

/** What a feature adds to an agent. Help and completion load it for its flags, so it imports no heavy code. */
export interface AgentPart<Config extends AgentConfig = AgentConfig, Api = unknown> extends SettingGroup<Config> {
  /** The conditions in the log that concern this agent or its machine. They become warnings of its health. */
  readonly conditions?: readonly string[];
  /** Runs in the background when the agent has started. */
  start?(host: PartHost<Config, BaseNode & Api>): Promise<void>;
  /** Figures of `stats` by group. Figures with the same name are summed. The error UNSUPPORTED means no figures. */
  stats?(node: BaseNode & Api, stats: NodeStats): Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** Longest time from a member's answer to a join until the node lists the member: ms. */
  admissionMs?(config: Config): number;
}

interface PartHost<Config, Node> {
  readonly node: Node;
  readonly config: Config;
  readonly log: Logger;
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal;
  /** Variables for the commands that the feature runs. */
  readonly environment: Readonly<Record<string, string>>;
  /** Whether the agent has addresses to join, and no other member is alive. A reload can change that. */
  seeksPool(): boolean;
}

/** The features, and the node that has the same ones. */
export interface Program {
  readonly features: readonly AgentFeature[];
  createNode(options: BaseOptions): Promise<BaseNode>;
  /** The errors with which `createNode` would reject, except network errors. */
  checkStart(options: BaseOptions): Promise<readonly NodeError[]>;
}

export async function loadParts({ features }: Program): Promise<readonly AgentPart[]> {
  return (await Promise.all(features.map((feature) => feature.agent?.()))).flatMap((loaded) => loaded?.part ?? []);
}

export function loadOperations({ features }: Program): Promise<readonly OperationTable[]> {
  return Promise.all(features.flatMap((feature) => feature.operations?.() ?? []));
}

/** The sum of the drops with these reasons. The group `drops` of `stats` lists them one by one. */
export function dropCount({ drops }: NodeStats, reasons: RegExp): number {
  return Object.entries(drops).reduce((sum, [reason, count]) => (reasons.test(reason) ? sum + count : sum), 0);
}
