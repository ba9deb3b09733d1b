/**
 * `hearsay validate`: finds the errors with which an agent would refuse to start with these configuration files. It runs the
 * checks of the start itself, but opens no socket and changes no file.
 */
import { hostname } from "node:os";
import type { Logger } from "@hearsay/node/api/api";
import { UsageError } from "../cli/spec.ts";
import {
  type AgentConfig,
  ConfigError,
  contradictions,
  MissingSecretError,
  mergeLayers,
  settingTable,
} from "../config/config.ts";
import { type ConfigFile, jsonFiles, readConfigFile } from "../config/config-files.ts";
import { inFlagWords, inKeyWords, settingIn } from "../config/flag-words.ts";
import { checkDiscoveryHasKey } from "../config/loopback-rule.ts";
import { bindAddress, nodeOptions } from "../config/node-options.ts";
import { settingWarnings } from "../config/setting-effects.ts";
import { tagsAtStart } from "../config/tags-file.ts";
import { checkVariableKey, type Environment, variableLayer } from "../config/variables.ts";
import { rpcEndpoint } from "../rpc/address.ts";
import { loadParts, type Program } from "./feature.ts";
import { canFlagCure } from "./flag-cures.ts";
import { checkNodeName } from "./name-watch.ts";

/** Each text is one line. */
interface Validation {
  /** With file, line and column, if a file has the setting. */
  readonly problems: readonly string[];
  /** About settings and files that an agent accepts, or accepts with a further flag. */
  readonly warnings: readonly string[];
}

interface Problem {
  /** The name of the setting to correct. */
  readonly setting: string;
  readonly message: string;
  /** Whether the agent's flags may have the setting that the files lack. */
  readonly isCurable?: boolean;
}

const UNLESS_FLAG = "the agent starts only if a flag corrects this, and validate does not see flags";

/** @param paths files and directories, as for `-config-file` and `-config-dir` */
export async function validate(paths: readonly string[], program: Program, env: Environment): Promise<Validation> {
  const table = settingTable(await loadParts(program));
  const lists = await Promise.all(paths.map((path) => attempt(() => jsonFiles(path))));
  const warnings = paths
    .filter((_, i) => lists[i]!.value?.length === 0)
    .map((path) => `${path}: no *.json files found`);
  const names = lists.flatMap(({ value = [] }) => value);
  const read = await Promise.all(names.map((name) => attempt(() => readConfigFile(name, table))));
  const files = read.flatMap(({ value }) => value ?? []);
  const layers = files.map(({ layer }) => layer);
  const variables = await attempt(() => variableLayer(env, layers));
  const wrong = [...lists, ...read, variables].flatMap(({ error }) => error?.message ?? []);
  const problems = [...wrong, ...files.flatMap((file) => file.problems.map(({ message }) => message))];
  // A wrong value is missing in the merged configuration, where it would cause further errors.
  if (problems.length > 0) return { problems, warnings };
  const config = mergeLayers([...layers, variables.value!], table);
  warnings.push(...settingWarnings(config));
  const note = (_fields: object, message: string) => void warnings.push(message);
  const found = await configProblems(config, program, { trace() {}, debug() {}, info() {}, warn: note, error: note });
  const { error } = await attempt(() => checkVariableKey(variables.value!, config));
  if (error !== undefined) found.push({ setting: "insecure", message: error.message });
  for (const problem of found) {
    const line = withPlace(problem, files, config);
    if (problem.isCurable) warnings.push(`${line}; ${UNLESS_FLAG}`);
    else problems.push(line);
  }
  return { problems, warnings };
}

async function configProblems(config: AgentConfig, program: Program, log: Logger): Promise<Problem[]> {
  const tags = await attempt(() => tagsAtStart(config, log));
  const bind = await attempt(() => bindAddress(config));
  const checks = [
    ["tagsFile", tags],
    ["interfaceName", bind],
    ["rpcAddr", await attempt(() => rpcEndpoint(config))],
    ["nodeName", await attempt(() => checkNodeName(config))],
    ["discover", await attempt(() => checkDiscoveryHasKey(config))],
    ["discover", await attempt(() => checkDiscover(config))],
    ["httpAddr", await attempt(() => checkHttp(config))],
  ] as const;
  const found = checks.flatMap(([name, { error }]): Problem[] => {
    if (error === undefined) return [];
    const setting = settingIn(error.message, config.table) || name;
    return [{ setting, message: error.message, isCurable: error instanceof MissingSecretError }];
  });
  const opposed = contradictions(config).map(({ setting = "", message }) => ({ setting, message }));
  // The node would report the same again.
  if (opposed.length > 0 || tags.value === undefined || bind.value === undefined) return [...opposed, ...found];
  const keys = config.encryptKey === undefined ? [] : [config.encryptKey];
  const options = nodeOptions(config, { keys, tags: tags.value, bind: bind.value }, log);
  for (const error of await program.checkStart(options)) {
    const message = inFlagWords(error, config);
    const isCurable = await canFlagCure(error, config, options, program);
    found.push({ setting: settingIn(message, config.table), message, isCurable });
  }
  return found;
}

/** @throws ConfigError */
async function checkHttp(config: AgentConfig): Promise<void> {
  if (config.httpAddr === undefined) return;
  const { httpEndpoint } = await import("../http/address.ts");
  await httpEndpoint(config.httpAddr, config);
}

/** @throws ConfigError */
async function checkDiscover(config: AgentConfig): Promise<void> {
  const { discover: cluster, nodeName = hostname(), mdnsInterface = config.interfaceName } = config;
  if (cluster === undefined) return;
  const { checkDiscovery } = await import("../discovery/discovery.ts");
  try {
    const interfaceName = mdnsInterface === undefined ? {} : { interfaceName: mdnsInterface };
    // `contradictions` reports that both families are switched off.
    checkDiscovery({ cluster, nodeName, ...interfaceName, ipv4: true, ipv6: true });
  } catch (error) {
    throw new ConfigError(`-discover: ${(error as Error).message}`);
  }
}

/** Resolves to the result of a check, or to its error. */
async function attempt<T>(check: () => T | Promise<T>): Promise<{ readonly value?: T; readonly error?: Error }> {
  try {
    return { value: await check() };
  } catch (error) {
    if (error instanceof ConfigError || error instanceof UsageError) return { error };
    throw error;
  }
}

/** Of several files with the setting, the last one counts. */
function withPlace({ setting, message }: Problem, files: readonly ConfigFile[], { table }: AgentConfig): string {
  const text = inKeyWords(message, table);
  const place = files.flatMap((file) => file.place(setting) ?? []).at(-1);
  return place === undefined ? text : `${place}: ${text}`;
}
