/**
 * Removes secrets from the parts of a debug report: keys, tokens, the values of tags, and the commands of event handlers and
 * roll-outs with their output.
 */
import type { Member } from "@hearsay/node";
import type { AgentConfig } from "../config/config.ts";
import { isSecret, settingEntries } from "../config/settings.ts";
import { REMOVED, withoutValues } from "../config/shown-config.ts";

export function shownMember(member: Member): object {
  return { ...member, tags: withoutValues(member.tags) };
}

/** Texts of log lines that quote a command, its output or the value of a setting: how they begin, and what is kept of the rest. */
const QUOTING: readonly (readonly [start: RegExp, kept?: RegExp])[] = [
  [/^Event '[\w-]+' script output: /],
  [/^Error invoking script '/, /': exit status \d+/],
  [/^Script '/, /' (slow, execution exceeding|is too slow: \d+ events|generated \d+ bytes|has ended)/],
  [/^-rollout [\w.-]+: /],
  [/^roll-out of [\w.-]+: applying .* has failed: /],
  [/^configuration not reloaded: /, /^\S+:\d+:\d+: "\w+"/],
  [/^tags not reloaded: /],
];

/** @param line `2026/11/22 10:00:00 [INFO] agent: text` */
export function shownLine(line: string): string {
  const [, head = "", text = ""] = /^(\S+ \S+ \[\w+\] \S+: )(.*)$/.exec(line) ?? [];
  for (const [start, kept] of QUOTING) {
    const [found] = start.exec(text) ?? [];
    if (found !== undefined) return `${head}${found}${REMOVED}${kept?.exec(text.slice(found.length))?.[0] ?? ""}`;
  }
  return line;
}

/** The keys, tokens and commands of a configuration. A short one may be part of an ordinary word and is left out. */
export function secretsOf(config: AgentConfig): readonly string[] {
  const secrets = settingEntries.filter(([, setting]) => isSecret(setting));
  const values = secrets.map(([name]) => config[name as keyof AgentConfig]);
  const commands = [...config.eventHandlers.map(({ command }) => command), ...Object.values(config.rollouts)];
  return [...values, ...commands].filter((value) => typeof value === "string" && value.length >= 8) as string[];
}
