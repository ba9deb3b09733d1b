/** The agent's settings: defaults, merging of several sources, and checks before the start. */
import { agentSettings } from "./settings.ts";

type Settings = { readonly [K in keyof typeof agentSettings]: (typeof agentSettings)[K]["default"] };

/** The value of each setting in `settings.ts`. */
export type AgentConfig = Omit<Settings, "role">;

/** The settings from one source. */
export type ConfigLayer = { readonly [K in keyof Settings]?: Settings[K] | undefined };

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
      readonly setting?: keyof AgentConfig;
    } = {},
  ) {
    super(message, "cause" in details ? { cause: details.cause } : undefined);
    this.path = details.path ?? [];
    this.setting = details.setting;
  }
}

const { role: _, ...settings } = agentSettings;

export const DEFAULT_CONFIG = Object.fromEntries(
  Object.entries(settings).map(([name, setting]) => [name, setting.default]),
) as AgentConfig;

/** Longest delay of a Node.js timer: ms. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/**
 * Merges layers as Serf does (`config.go MergeConfig`); `settings.ts` has the rules. A value missing from a layer changes
 * nothing. The setting `role` replaces the tag `role` of its layer.
 * @throws ConfigError if settings contradict each other
 */
export function mergeConfig(layers: readonly ConfigLayer[]): AgentConfig {
  const config = mergeLayers(layers);
  const [problem] = contradictions(config);
  if (problem !== undefined) throw problem;
  return config;
}

/** As `mergeConfig`, without the check for contradictions. */
export function mergeLayers(layers: readonly ConfigLayer[]): AgentConfig {
  const values: Record<string, unknown> = { ...DEFAULT_CONFIG };
  for (const { role, ...layer } of layers) {
    const given = role === undefined ? layer : { ...layer, tags: { ...layer.tags, role } };
    for (const [name, value] of Object.entries(given)) {
      if (value !== undefined) values[name] = merged(values[name], value, DEFAULT_CONFIG[name as keyof AgentConfig]);
    }
  }
  const config = values as unknown as AgentConfig;
  return {
    ...config,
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
export function contradictions({ encryptKey, keyringFile, discover, ...config }: AgentConfig): readonly ConfigError[] {
  const found: ConfigError[] = [];
  const add = (setting: keyof AgentConfig, message: string) => found.push(new ConfigError(message, { setting }));
  if (encryptKey !== undefined && keyringFile !== undefined) {
    add("encryptKey", "Encryption key not allowed while using a keyring: give -encrypt or -keyring-file, not both");
  }
  if (config.mdnsInterface !== undefined && discover === undefined) {
    add("mdnsInterface", "mDNS interface specified without enabling mDNS discovery: give -discover as well");
  }
  if (discover !== undefined && config.mdnsDisableIpv4 && config.mdnsDisableIpv6) {
    add("mdnsDisableIpv6", "Invalid mDNS configuration: both IPv4 and IPv6 are disabled");
  }
  if (!config.state && config.signedClaims !== "off") {
    add("signedClaims", "Signed claims travel with replicated state: leave -state=false out");
  }
  if (!config.state && config.retryJoinWan.length > 0) {
    add("retryJoinWan", "Bridges to other zones need replicated state: leave -state=false out");
  }
  if (!config.state && config.detector === "phi") {
    add("detector", "Detector phi needs the heartbeats of replicated state: leave -state=false out");
  }
  if (!config.state && config.detector === "cut") {
    add("detector", "Detector cut needs replicated state, which announces it: leave -state=false out");
  }
  if (config.signedClaims !== "off" && config.detector === "cut") {
    add("detector", "Detector cut cannot be combined with signed claims: its reports are not signed");
  }
  return found;
}

/** One log line for each setting that is accepted but has no effect or an unwanted effect. */
export function configWarnings(config: AgentConfig, processId = process.pid): readonly string[] {
  const { rejoinAfterLeave, snapshotPath, enableSyslog, statsiteAddr, statsdAddr, eventHandlers } = config;
  const { signedClaims, identityFile } = config;
  const metrics = [...(statsiteAddr ? ["statsite_addr"] : []), ...(statsdAddr ? ["statsd_addr"] : [])];
  return [
    ...(rejoinAfterLeave && snapshotPath === undefined
      ? ["'RejoinAfterLeave' enabled without snapshot file: give -snapshot, or the agent remembers no members"]
      : []),
    ...(!config.state && config.stateFile !== undefined
      ? [
          "replicated state is off, so the state file is neither read nor written: leave -state=false or -state-file out",
        ]
      : []),
    ...(config.retryJoinWan.length === 0 && (config.bindWan ?? config.advertiseWan ?? config.region) !== undefined
      ? [
          "there are no other zones to join, so -bind-wan, -advertise-wan and -region have no effect: give -retry-join-wan as well",
        ]
      : []),
    ...(signedClaims !== "off" && identityFile === undefined
      ? [
          "signed claims without -identity-file: this agent gets a new key at each start, and members that know its name with another key refuse it",
        ]
      : []),
    ...(!config.encryptVerifyIncoming && (config.encryptKey ?? config.keyringFile) !== undefined
      ? [
          "unencrypted messages are accepted: leave -encrypt-verify-incoming=false out as soon as all members have the key",
        ]
      : []),
    ...(Object.keys(config.rollouts).length > 0 && config.rolloutOperators.length === 0
      ? [
          "any member of the pool, and any local account that reaches the RPC, can run the commands of -rollout with a version of its choice: list operators with -rollout-operator",
        ]
      : []),
    // The local syslog receives datagrams on a Unix socket, which Node.js cannot send.
    ...(enableSyslog
      ? [
          "the log cannot go to syslog by itself: run the agent under systemd, or pipe it: hearsay agent … | logger -t serf",
        ]
      : []),
    // Orphaned processes become children of process 1. Node.js reaps only children that it has started itself.
    ...(processId === 1 && eventHandlers.length > 0
      ? [
          "this agent is process 1 of its container: processes that event handlers leave running stay as zombies when they end; start the container with an init process (docker run --init)",
        ]
      : []),
    ...metrics.map((key) => `"${key}" has no effect: no metrics are sent; the counters are in "hearsay info"`),
  ];
}
