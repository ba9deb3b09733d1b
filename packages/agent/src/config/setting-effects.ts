/** Finds the settings that have no effect: because another setting is missing, or because the agent has not been restarted. */
import { isDeepStrictEqual } from "node:util";
import { type AgentConfig, type ConfigLayer, configWarnings, mergeLayers } from "./config.ts";
import { settingEntries } from "./settings.ts";

/** Lowest Serf protocol with replicated state. */
const STATE_PROTOCOL = 3;

const valueIn = (config: AgentConfig, name: string): unknown => config[name as keyof AgentConfig];

/** One log line for each setting of these sources that is accepted but has no effect or an unwanted effect. */
export function settingWarnings(layers: readonly ConfigLayer[]): readonly string[] {
  const config = mergeLayers(layers);
  return [...configWarnings(config), ...unmetNeeds(config), ...layerWarnings(layers)];
}

/** One line for each setting that differs from its default and lacks the setting that it needs. */
function unmetNeeds(config: AgentConfig): readonly string[] {
  const given = settingEntries.filter(([name, setting]) => !isDeepStrictEqual(valueIn(config, name), setting.default));
  const isMet = (key: string) =>
    key === "state"
      ? config.state && config.protocol >= STATE_PROTOCOL
      : given.some(([name, setting]) => setting.key === key && valueIn(config, name) !== "");
  return given.flatMap(([, { key, needs }]) => {
    if (needs === undefined || needs.some(isMet)) return [];
    if (needs.length === 0) return `"${key}" has no effect in Hearsay: remove it`;
    if (needs.includes("state"))
      return `"${key}" has no effect without replicated state: set "state" to true and "protocol" to ${STATE_PROTOCOL} or more, or remove "${key}"`;
    const others = needs.map((other) => `"${other}"`).join(" or ");
    return `"${key}" has no effect without ${others}: set ${others}, or remove "${key}"`;
  });
}

/** Warnings about values that the merged configuration cannot tell from the default. */
function layerWarnings(layers: readonly ConfigLayer[]): readonly string[] {
  const lists = layers.flatMap(({ filesPublishers }) => (filesPublishers ? [filesPublishers] : []));
  if (lists.length === 0 || lists.flat().length > 0) return [];
  return [
    '"files_publishers" is empty, so any member may publish files: list the public keys of the publishers, or remove "files_publishers"',
  ];
}

/** The configuration in force after a reload, and the keys whose changes need a restart. */
export function afterReload(
  running: AgentConfig,
  read: AgentConfig,
): { readonly config: AgentConfig; readonly needRestart: readonly string[] } {
  const changed = settingEntries.filter(([name]) => !isDeepStrictEqual(valueIn(running, name), valueIn(read, name)));
  const applied = changed.flatMap(([name, { reloads }]) => (reloads ? [[name, valueIn(read, name)] as const] : []));
  return {
    config: { ...running, ...Object.fromEntries(applied) },
    needRestart: changed.flatMap(([, { key, reloads }]) => (reloads ? [] : key)),
  };
}
