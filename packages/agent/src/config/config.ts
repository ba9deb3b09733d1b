/** The agent's settings: defaults, merging of several sources, and checks before the start. */
import { type AgentSetting, agentSettings } from "./settings.ts";

type Settings = Readonly<Record<string, AgentSetting>>;

/** The value of each of these settings. */
export type Values<S extends Settings> = { readonly [K in keyof S]: S[K]["default"] };

/** A configuration, with the table from which it was made. It also has the values of the features' settings. */
export type AgentConfig = Omit<Values<typeof agentSettings>, "role"> & { readonly table: SettingTable };

/** The settings from one source, by name. */
export type ConfigLayer = Readonly<Record<string, unknown>>;

/** The settings of a feature, with their rules. In the lists, `false` stands for a rule that is met. */
export interface SettingGroup<Config extends AgentConfig = AgentConfig> {
  readonly settings?: Settings;
  /** The setting that they follow in the table. Default: `cidrsAllowed`. */
  readonly after?: keyof typeof agentSettings;
  contradictions?(config: Config): readonly (readonly [setting: string, message: string] | false)[];
  /** About settings that are accepted but have no effect or an unwanted effect. */
  warnings?(config: Config): readonly (string | false)[];
  /** By key, for the `needs` of other settings, if it is not enough that the setting is given. */
  needs?(config: Config): Readonly<Record<string, { isMet: boolean; what: string; remedy: string }>>;
  /** Options that the node must not receive, although their settings have a value. */
  omittedOptions?(config: Config): readonly (string | false)[];
  /** Options of the node that are not simply the value of a setting. */
  derivedOptions?(config: Config): object;
  /** Options that a flag could add to satisfy the rules of these settings. Undefined: the configuration has them. */
  optionsOfFlags?(config: Config): object | undefined;
}

export interface SettingTable {
  /** All settings with their names. */
  readonly entries: readonly (readonly [name: string, setting: AgentSetting])[];
  readonly groups: readonly SettingGroup[];
}

export function settingTable(groups: readonly SettingGroup[]): SettingTable {
  const following = (name: string) =>
    groups.flatMap(({ after = "cidrsAllowed", settings = {} }) => (after === name ? Object.entries(settings) : []));
  return { entries: Object.entries(agentSettings).flatMap((entry) => [entry, ...following(entry[0])]), groups };
}

export const valueIn = (config: AgentConfig, name: string): unknown => config[name as keyof AgentConfig];

/** An invalid setting: one line that names the setting and its file or flag. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  /** Keys and indexes that lead to the wrong part of the value. */
  readonly path: readonly (string | number)[];
  /** The name in `AgentConfig` of a setting that another one contradicts. */
  readonly setting: string | undefined;

  constructor(
    message: string,
    details: {
      readonly cause?: unknown;
      readonly path?: readonly (string | number)[];
      readonly setting?: string;
    } = {},
  ) {
    super(message, "cause" in details ? { cause: details.cause } : undefined);
    this.path = details.path ?? [];
    this.setting = details.setting;
  }
}

/** Valid settings that need a key or token which the configuration lacks. */
export class MissingSecretError extends ConfigError {}

/** Longest delay of a Node.js timer: ms. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/**
 * Merges layers as Serf does (`config.go MergeConfig`); `settings.ts` has the rules. A value missing from a layer changes
 * nothing. The setting `role` replaces the tag `role` of its layer.
 * @throws ConfigError if settings contradict each other
 */
export function mergeConfig(layers: readonly ConfigLayer[], table: SettingTable): AgentConfig {
  const config = mergeLayers(layers, table);
  const [problem] = contradictions(config);
  if (problem !== undefined) throw problem;
  return config;
}

/** As `mergeConfig`, without the check for contradictions. */
export function mergeLayers(layers: readonly ConfigLayer[], table: SettingTable): AgentConfig {
  const { role: _, ...defaults } = Object.fromEntries(table.entries.map(([name, setting]) => [name, setting.default]));
  const values = { ...defaults };
  for (const { role, ...layer } of layers) {
    const given = role === undefined ? layer : { ...layer, tags: { ...(layer.tags as object), role } };
    for (const [name, value] of Object.entries(given)) {
      if (value !== undefined) values[name] = merged(values[name], value, defaults[name]);
    }
  }
  const config = values as unknown as AgentConfig;
  return {
    ...config,
    table,
    retryIntervalMs: inTimerRange(config.retryIntervalMs),
    broadcastTimeoutMs: inTimerRange(config.broadcastTimeoutMs),
  };
}

function merged(before: unknown, value: unknown, fallback: unknown): unknown {
  if (Array.isArray(before) && Array.isArray(value)) return [...before, ...value];
  if (typeof before === "object" && typeof value === "object") return { ...before, ...value };
  return fallback === false ? before || value : value;
}

/** At least 1 s, as in Serf. At most the limit of Node.js timers: with a longer delay they fire at once. */
function inTimerRange(ms: number): number {
  return Math.min(Math.max(ms, 1000), MAX_TIMER_MS);
}

/** Settings that exclude each other: an error for each pair. */
export function contradictions(config: AgentConfig): readonly ConfigError[] {
  const found = [ownRules, ...config.table.groups].flatMap((group) => group.contradictions?.(config) ?? []);
  return found.filter((one) => one !== false).map(([setting, message]) => new ConfigError(message, { setting }));
}

/** One log line for each setting that is accepted but has no effect or an unwanted effect. */
export function configWarnings(config: AgentConfig): readonly string[] {
  const found = [ownRules, ...config.table.groups].flatMap((group) => group.warnings?.(config) ?? []);
  return found.filter((one) => one !== false);
}

const NO_METRICS = 'has no effect: the agent does not push metrics; read them with "hearsay info"';

const ownRules: SettingGroup = {
  contradictions: ({ encryptKey, keyringFile, discover, mdnsInterface, mdnsDisableIpv4, mdnsDisableIpv6 }) => [
    encryptKey !== undefined &&
      keyringFile !== undefined && [
        "encryptKey",
        "Encryption key not allowed while using a keyring: use -encrypt or -keyring-file, not both",
      ],
    mdnsInterface !== undefined &&
      discover === undefined && [
        "mdnsInterface",
        "mDNS interface specified without enabling mDNS discovery: set -discover as well",
      ],
    discover !== undefined &&
      mdnsDisableIpv4 &&
      mdnsDisableIpv6 && ["mdnsDisableIpv6", "Invalid mDNS configuration: both IPv4 and IPv6 are disabled"],
  ],
  warnings: (config) => [
    config.rejoinAfterLeave &&
      config.snapshotPath === undefined &&
      "'RejoinAfterLeave' enabled without snapshot file: set -snapshot so that the agent remembers its peers",
    !config.encryptVerifyIncoming &&
      (config.encryptKey ?? config.keyringFile) !== undefined &&
      "unencrypted messages are accepted: remove -encrypt-verify-incoming=false once all members have the key",
    // The local syslog receives datagrams on a Unix socket, which Node.js cannot send.
    config.enableSyslog &&
      "logging to syslog is not supported: run the agent under systemd, or pipe its output: hearsay agent … | logger -t serf",
    // Orphaned processes become children of process 1. Node.js reaps only children that it has started itself.
    process.pid === 1 &&
      config.eventHandlers.length > 0 &&
      "this agent is PID 1 in its container, so processes orphaned by event handlers become zombies; " +
        "start the container with an init process (docker run --init)",
    config.statsiteAddr !== undefined && `"statsite_addr" ${NO_METRICS}`,
    config.statsdAddr !== undefined && `"statsd_addr" ${NO_METRICS}`,
  ],
};
