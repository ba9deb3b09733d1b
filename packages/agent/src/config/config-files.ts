/** Loads the agent's configuration from files and flags, like Serf's agent (`config.go ReadConfigPaths`). */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { shortened, show } from "@hearsay/node/api/errors";
import { JsonFile } from "@hearsay/node/disk/json-file";
import { readSmallFile } from "@hearsay/node/disk/text-file";
import { readKeyringFile } from "@hearsay/node/keys/keyring-file";
import { suggestion } from "../cli/argv.ts";
import { enumeration, fileProblem } from "../cli/output.ts";
import type { Flags } from "../cli/spec.ts";
import { parseTags } from "../cli/tags.ts";
import { type AgentConfig, ConfigError, type ConfigLayer, mergeConfig, type SettingTable } from "./config.ts";
import { settingWarnings } from "./setting-effects.ts";
import { objectOf, readValue } from "./setting-values.ts";
import { type AgentSetting, isRepeatable } from "./settings.ts";
import { checkVariableKey, type Environment, variableKeys, variableLayer } from "./variables.ts";

/** A file with more wrong keys is no configuration. */
const MAX_PROBLEMS = 20;

/** The name of a setting, its value (undefined if the file says nothing about it), and the keys that lead to it. */
type NamedValue = readonly [name: string, value: unknown, path: readonly string[]];

export interface ConfigFile {
  readonly layer: ConfigLayer;
  /** The errors of the keys, in the order of the file. */
  readonly problems: readonly ConfigError[];
  /** `FILE:LINE:COLUMN` of a setting; undefined if the file does not have it. */
  place(name: string): string | undefined;
}

export interface LoadedConfig {
  readonly config: AgentConfig;
  /** Raw keys in base64, primary first; empty if no setting has a key. */
  readonly keys: readonly string[];
  /** One line for each setting that is accepted but has no effect. */
  readonly warnings: readonly string[];
}

/** Files and directories in the order given, then flags, then variables. Throws ConfigError or UsageError with a one-line message. */
export async function loadConfig(flags: Flags, table: SettingTable, env: Environment): Promise<LoadedConfig> {
  const layers: ConfigLayer[] = [];
  for (const path of flags.inOrder(["config-file", "config-dir"]).flatMap(jsonFiles)) {
    const { layer, problems } = readConfigFile(path, table);
    if (problems[0] !== undefined) throw problems[0];
    layers.push(layer);
  }
  layers.push(Object.fromEntries(table.entries.map(([name, setting]) => [name, flagValue(flags, setting)])));
  const variables = variableLayer(env, layers);
  const config = mergeConfig([...layers, variables], table);
  checkVariableKey(variables, config);
  const keys = variables.encryptKey === undefined ? await readKeys(config) : variableKeys(env);
  return { config, keys, warnings: [...settingWarnings(config), ...unusedKeyWarnings(config, keys, env)] };
}

function unusedKeyWarnings({ keyringFile }: AgentConfig, keys: readonly string[], env: Environment): string[] {
  const isUsed = (key: string) => keys.some((own) => Buffer.from(own, "base64").equals(Buffer.from(key, "base64")));
  if (variableKeys(env).every(isUsed)) return [];
  const setting = keyringFile === undefined ? "encrypt_key" : "keyring_file";
  return [
    `HEARSAY_ENCRYPT_KEY has a key that the agent does not use, because "${setting}" takes precedence: unset the variable`,
  ];
}

/**
 * The path itself, or the `.json` files of a directory in byte order of their names. As in Serf, both flags accept files and
 * directories.
 */
export function jsonFiles(path: string): string[] {
  try {
    if (!statSync(path).isDirectory()) return [path];
    const names = readdirSync(path).filter((name) => name.endsWith(".json"));
    const files = names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))).map((name) => join(path, name));
    return files.filter((file) => !statSync(file).isDirectory());
  } catch (error) {
    throw new ConfigError(`cannot read ${path}: ${systemWords(error)}`);
  }
}

/** @throws ConfigError if the file is no JSON object */
export function readConfigFile(file: string, table: SettingTable): ConfigFile {
  const json = readJson(file);
  const content = json.value;
  if (typeof content !== "object" || content === null || Array.isArray(content)) {
    throw new ConfigError(`${file}: must contain a JSON object`);
  }
  const values: NamedValue[] = [];
  const problems: ConfigError[] = [];
  for (const [written, value] of Object.entries(content)) {
    if (problems.length === MAX_PROBLEMS) {
      problems.push(new ConfigError(`${json.place([written])}: stopped after ${MAX_PROBLEMS} errors`));
      break;
    }
    try {
      for (const named of readKey(written, value, table)) {
        refuseRepetition(named, values);
        values.push(named);
      }
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      problems.push(new ConfigError(`${json.place([written, ...error.path])}: ${error.message}`));
    }
  }
  const present = values.filter(([, value]) => value !== undefined);
  return {
    layer: Object.fromEntries(present),
    problems,
    place(name) {
      const path = present.find(([one]) => one === name)?.[2];
      return path && json.place(path);
    },
  };
}

/** Keys ignore case, as in Go, so two different keys can name one setting. @throws ConfigError */
function refuseRepetition([name, , path]: NamedValue, earlier: readonly NamedValue[]): void {
  const first = earlier.find(([other]) => other === name)?.[2];
  if (first === undefined) return;
  const problem = `the key "${path.join(".")}" repeats "${first.join(".")}"; write each key once`;
  throw new ConfigError(problem, { path: path.slice(1) });
}

/** @throws ConfigError */
function readJson(file: string): JsonFile {
  try {
    return JsonFile.parse(readSmallFile(file), file);
  } catch (error) {
    const isContent = (error as Error).name === "TextFileError";
    throw new ConfigError(`cannot read ${isContent ? (error as Error).message : `${file}: ${systemWords(error)}`}`);
  }
}

/** Reads a key of a file: a setting, or an object of settings such as `mdns`. */
function readKey(written: string, value: unknown, table: SettingTable): readonly NamedValue[] {
  const key = written.toLowerCase();
  const where = show(written);
  const settings = table.entries.filter(([, setting]) => setting.key.split(".")[0] === key);
  if (settings.length === 0) {
    const known = new Set(table.entries.map(([, setting]) => setting.key.split(".")[0]!));
    throw new ConfigError(`unknown key ${where}${suggestion(shortened(key), [...known])}`);
  }
  // Go treats null as a missing value.
  if (value === null) return [];
  const single = settings.find(([, setting]) => setting.key === key);
  if (single !== undefined) return [[single[0], readValue(single[1], where, value), [written]]];
  const parts = Object.entries(objectOf(where, value)).filter(([, part]) => part !== null);
  return parts.map(([part, content]) => {
    const found = settings.find(([, setting]) => setting.key === `${key}.${part.toLowerCase()}`);
    if (found !== undefined) return [found[0], readValue(found[1], `${where}: "${part}"`, content), [written, part]];
    const known = settings.map(([, setting]) => setting.key.slice(key.length + 1));
    throw new ConfigError(`${where}: unknown key ${show(part)}; valid keys are ${enumeration(known, "and")}`);
  });
}

/** Undefined if the flag is not given, or says nothing. */
function flagValue(flags: Flags, setting: AgentSetting): unknown {
  const [name, placeholder] = setting.flag ?? [];
  if (name === undefined || flags.text(name) === undefined) return undefined;
  if (setting.flagTurnsOff) return flags.on(name) ? false : undefined;
  if (placeholder === undefined) return flags.on(name);
  if (setting.kind === "tags") return parseTags(flags.texts(name));
  return readValue(setting, `-${name}`, isRepeatable(setting) ? flags.texts(name) : flags.text(name));
}

/** The keys of the keyring file, or the single key of `-encrypt`. */
async function readKeys({ encryptKey, keyringFile }: AgentConfig): Promise<readonly string[]> {
  if (keyringFile === undefined) return encryptKey === undefined ? [] : [encryptKey];
  try {
    return (await readKeyringFile(keyringFile)).map((key) => Buffer.from(key).toString("base64"));
  } catch (error) {
    throw new ConfigError((error as Error).message.replace(/^keyringFile:? /, "keyring file "));
  }
}

function systemWords(error: unknown): string {
  return (error as NodeJS.ErrnoException).code === "ENOTDIR" ? "it is not a directory" : fileProblem(error as Error);
}
