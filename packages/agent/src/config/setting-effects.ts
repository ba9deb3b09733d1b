/** Finds the settings that have no effect: because another setting is missing, or because the agent has not been restarted. */
import { isDeepStrictEqual } from "node:util";
import { type AgentConfig, configWarnings, valueIn } from "./config.ts";

/** One log line for each setting that is accepted but has no effect or an unwanted effect. */
export function settingWarnings(config: AgentConfig): readonly string[] {
  const { entries, groups } = config.table;
  const given = entries.filter(([name, setting]) => !isDeepStrictEqual(valueIn(config, name), setting.default));
  const special = new Map(groups.flatMap((group) => Object.entries(group.needs?.(config) ?? {})));
  const isMet = (key: string) =>
    special.get(key)?.isMet ?? given.some(([name, setting]) => setting.key === key && valueIn(config, name) !== "");
  const unmet = given.flatMap(([, { key, needs }]) => {
    if (needs === undefined || needs.some(isMet)) return [];
    if (needs.length === 0) return `"${key}" has no effect in Hearsay: remove it`;
    const others = needs.map((other) => `"${other}"`).join(" or ");
    const { what = others, remedy = `set ${others}` } = special.get(needs[0]!) ?? {};
    return `"${key}" has no effect without ${what}: ${remedy}, or remove "${key}"`;
  });
  return [...configWarnings(config), ...unmet];
}

/** The configuration in force after a reload, and the keys whose changes need a restart. */
export function afterReload(
  running: AgentConfig,
  read: AgentConfig,
): { readonly config: AgentConfig; readonly needRestart: readonly string[] } {
  const changed = read.table.entries.filter(
    ([name]) => !isDeepStrictEqual(valueIn(running, name), valueIn(read, name)),
  );
  const applied = changed.flatMap(([name, { reloads }]) => (reloads ? [[name, valueIn(read, name)] as const] : []));
  return {
    config: { ...running, ...Object.fromEntries(applied) },
    needRestart: changed.flatMap(([, { key, reloads }]) => (reloads ? [] : key)),
  };
}
