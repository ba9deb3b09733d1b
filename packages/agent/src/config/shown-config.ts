/** The configuration as the HTTP API and debug reports show it: without keys, tokens, tag values and commands. */

import { formatDuration } from "../duration.ts";
import { type AgentConfig, valueIn } from "./config.ts";
import { isSecret } from "./settings.ts";

export const REMOVED = "[removed]";

/** The configuration in the form of its files, without the settings that have no value. */
export function shownConfig(config: AgentConfig): Record<string, unknown> {
  const shown: Record<string, unknown> = {};
  for (const [name, setting] of config.table.entries) {
    const value = valueIn(config, name);
    if (value === undefined || value === "") continue;
    const text = setting.kind === "duration" ? formatDuration(Number(value)) : value;
    const shownValue = isSecret(setting) ? REMOVED : setting.quotedBy ? withoutValues(value as object) : text;
    const [key = "", part] = setting.key.split(".");
    shown[key] = part === undefined ? shownValue : { ...(shown[key] as object | undefined), [part]: shownValue };
  }
  const { tags, eventHandlers } = config;
  return {
    ...shown,
    tags: withoutValues(tags),
    // The patterns of tag filters can contain values of tags.
    event_handlers: eventHandlers.map(({ filter }) => {
      const events = filter.map(({ kind, name }) => (name === "" ? kind : `${kind}:${name}`));
      return `${events.join(",")}=${REMOVED}`;
    }),
  };
}

export function withoutValues(entries: object): Record<string, string> {
  return Object.fromEntries(Object.keys(entries).map((key) => [key, REMOVED]));
}
