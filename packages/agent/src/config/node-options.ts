/** Converts the agent's settings to the options of a node. */

import type { Logger } from "@hearsay/node/api/api";
import type { BaseOptions } from "@hearsay/node/api/options-api";
import { isBarePort } from "@hearsay/node/network/target";
import { DEFAULT_PORT, type InternalOptions, servesAtOnceKey } from "@hearsay/node/options/options";
import { checkInterface } from "../discovery/interfaces.ts";
import { type AgentConfig, ConfigError, valueIn } from "./config.ts";
import { withFlagRemedies } from "./flag-words.ts";

/** Values that the agent derives from its settings, its files and the network interfaces. */
export interface Derived {
  /** Primary first. Unused with a keyring file, which the node reads itself. */
  readonly keys: readonly string[];
  /** From the tags file, if there is one. */
  readonly tags: Readonly<Record<string, string>>;
  /** `host:port`, with the interface's address if an interface is given. */
  readonly bind: string;
}

export function nodeOptions(
  config: AgentConfig,
  { keys, tags, bind }: Derived,
  logger: Logger,
): BaseOptions & InternalOptions {
  const { advertise, startJoin, retryJoin, keyringFile, disableCoordinates } = config;
  return {
    ...settingOptions(config),
    bind,
    ...(advertise === undefined ? {} : { advertise: withPort(advertise) }),
    // The node joins its seeds only when no other member is alive. The agent does the first joins itself.
    seeds: [...new Set([...startJoin, ...retryJoin])],
    lazySeeds: true,
    [servesAtOnceKey]: true,
    tags,
    ...(keyringFile === undefined ? { keys } : {}),
    coordinates: !disableCoordinates,
    logger: withoutEvents(logger),
  };
}

/** The settings that are options of the node, without those that have no value. */
function settingOptions(config: AgentConfig): BaseOptions {
  const options: Record<string, unknown> = {};
  const omitted = config.table.groups.flatMap((group) => group.omittedOptions?.(config) ?? []);
  for (const [name, { option }] of config.table.entries) {
    const value = valueIn(config, name);
    if (option === undefined || value === undefined) continue;
    const [first = "", part] = option.split(".");
    if (omitted.includes(option) || omitted.includes(first)) continue;
    options[first] = part === undefined ? value : { ...(options[first] as object), [part]: value };
  }
  return Object.assign(options, ...config.table.groups.map((group) => group.derivedOptions?.(config)));
}

/**
 * The gossip address, `host:port`. With `-iface`, the interface's address replaces a wildcard; any other address must belong to
 * the interface.
 * @throws ConfigError
 */
export function bindAddress({ bind, interfaceName }: AgentConfig): string {
  const whole = withPort(bind);
  if (interfaceName === undefined || isBarePort(bind)) return whole;
  const [, host = "", port = ""] = /^(.*):(\d*)$/.exec(whole) ?? [];
  try {
    const own = checkInterface(host.replace(/^\[(.*)\]$/, "$1"), interfaceName);
    return `${bracketed(own)}:${port}`;
  } catch (error) {
    throw new ConfigError(`Invalid network interface: ${(error as Error).message}`, { cause: error });
  }
}

/** Adds the default port 7946 if the address has none. As in Serf, `advertise` does not follow the bind port. */
export function withPort(address: string): string {
  // The node refuses a bare port, and quotes it as the user typed it.
  if (isBarePort(address)) return address;
  const hasPort = address.startsWith("[") ? /\]:\d+$/.test(address) : /^[^:]*:\d+$/.test(address);
  return hasPort || /[^:]:$/.test(address) ? address : `${bracketed(address)}:${DEFAULT_PORT}`;
}

/** Puts an IPv6 address into brackets. */
function bracketed(address: string): string {
  return address.includes(":") && !address.startsWith("[") ? `[${address}]` : address;
}

/** The node's warnings about events that the agent logs itself (`logEvents`). */
const LOGGED_BY_AGENT = new Set<unknown>(["member-failed", "isolated", "name-vote"]);

/** Drops the node's log lines for events, except those for dropped input and warnings that the agent does not log itself. */
function withoutEvents(logger: Logger): Logger {
  const silence =
    (level: keyof Logger) =>
    (fields: object, text: string): void => {
      // The agent logs each of its failed joins.
      if ("code" in fields && fields.code === "joining") return;
      const log = (added?: object) => logger[level]({ ...fields, ...added }, withFlagRemedies(text));
      if (!("event" in fields)) log();
      else if (fields.event === "dropped") log({ component: "memberlist" });
      else if ((level === "warn" || level === "error") && !LOGGED_BY_AGENT.has(fields.event)) {
        log({ component: "serf" });
      }
    };
  return {
    trace: silence("trace"),
    debug: silence("debug"),
    info: silence("info"),
    warn: silence("warn"),
    error: silence("error"),
  };
}
