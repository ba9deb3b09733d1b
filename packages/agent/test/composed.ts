/** The agent's functions with all features of the `hearsay` command. */
import type { DetectorsConfig } from "../../features/src/detectors/agent/part.ts";
import type { IdentityConfig } from "../../features/src/identity/agent/part.ts";
import type { StateConfig } from "../../features/src/state/agent/part.ts";
import type { TerminalsConfig } from "../../features/src/terminals/agent/part.ts";
import type { DevicesConfig } from "../../fleet/src/devices/agent/part.ts";
import type { FilesConfig } from "../../fleet/src/files/agent/part.ts";
import type { LevelsConfig } from "../../fleet/src/levels/agent/part.ts";
import type { RolloutsConfig } from "../../fleet/src/rollouts/agent/part.ts";
import { commands, program } from "../../hearsay/src/command-line.ts";
import { loadOperations, loadParts } from "../src/agent/feature.ts";
import { validate as validateWith } from "../src/agent/validate.ts";
import { type Flags, withFlags } from "../src/cli/spec.ts";
import * as config from "../src/config/config.ts";
import * as files from "../src/config/config-files.ts";
import type { Environment } from "../src/config/variables.ts";

export { main, program } from "../../hearsay/src/command-line.ts";

export type AgentConfig = DetectorsConfig &
  DevicesConfig &
  FilesConfig &
  IdentityConfig &
  LevelsConfig &
  RolloutsConfig &
  StateConfig &
  TerminalsConfig;
export type ConfigLayer = { readonly [K in keyof AgentConfig]?: AgentConfig[K] | undefined } & {
  readonly role?: string;
};

export const parts = await loadParts(program);
export const operations = await loadOperations(program);
export const table = config.settingTable(parts);
export const settingEntries = table.entries;
export const COMMAND_SPECS = await Promise.all(commands.map(withFlags));
export const AGENT_SPEC = COMMAND_SPECS.find(({ name }) => name === "agent")!;

export const mergeLayers = (layers: readonly ConfigLayer[]) => config.mergeLayers(layers, table) as AgentConfig;
export const mergeConfig = (layers: readonly ConfigLayer[]) => config.mergeConfig(layers, table) as AgentConfig;
export const DEFAULT_CONFIG = mergeLayers([]);
export const readConfigFile = (file: string) => files.readConfigFile(file, table);
export const loadConfig = (flags: Flags, env: Environment = {}) =>
  files.loadConfig(flags, table, env) as Promise<files.LoadedConfig & { config: AgentConfig }>;
export const validate = (paths: readonly string[], env: Environment = {}) => validateWith(paths, program, env);
