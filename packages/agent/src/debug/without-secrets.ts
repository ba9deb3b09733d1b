/**
 * Removes secrets from the parts of a debug report: keys, tokens, the values of tags, and the commands of event handlers and
 * of other settings with their output.
 */
import type { Member } from "@hearsay/node/api/api";
import { type AgentConfig, type SettingTable, valueIn } from "../config/config.ts";
import { isSecret } from "../config/settings.ts";
import { REMOVED, withoutValues } from "../config/shown-config.ts";

export function shownMember(member: Member): object {
  return { ...member, tags: withoutValues(member.tags) };
}

/** Texts of log lines that quote a command, its output or the value of a setting: how they begin, and what is kept of the rest. */
const QUOTING: readonly (readonly [start: RegExp, kept?: RegExp])[] = [
  [/^Event '[\w-]+' script output: /],
  [/^Error invoking script '/, /': exit status \d+/],
  [/^Script '/, /' (slow, execution exceeding|is too slow: \d+ events|generated \d+ bytes|has exited)/],
  [/^configuration not reloaded: /, /^\S+:\d+:\d+: "\w+"/],
  [/^tags not reloaded: /],
];

/** @param line `2026/11/22 10:00:00 [INFO] agent: text` */
export function shownLine(line: string, { entries }: SettingTable): string {
  const [, head = "", text = ""] = /^(\S+ \S+ \[\w+\] \S+: )(.*)$/.exec(line) ?? [];
  const ofSettings = entries.flatMap(([, { quotedBy = [] }]) => quotedBy.map((start) => [start] as const));
  for (const [start, kept] of [...QUOTING, ...ofSettings]) {
    const [found] = start.exec(text) ?? [];
    if (found !== undefined) return `${head}${found}${REMOVED}${kept?.exec(text.slice(found.length))?.[0] ?? ""}`;
  }
  return line;
}

/** The keys, tokens and commands of a configuration. A short one may be part of an ordinary word and is left out. */
export function secretsOf(config: AgentConfig): readonly string[] {
  const values = config.table.entries.flatMap(([name, setting]) => {
    if (setting.quotedBy) return Object.values(valueIn(config, name) as object);
    return isSecret(setting) ? [valueIn(config, name)] : [];
  });
  const commands = config.eventHandlers.map(({ command }) => command);
  return [...values, ...commands].filter((value) => typeof value === "string" && value.length >= 8) as string[];
}
