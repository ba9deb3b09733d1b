/** Converts the inputs of a plan to a configuration file of the agent. */

import { agentSettings } from "@hearsay/agent/config/settings";
import { formatDuration } from "@hearsay/agent/duration";
import { type ProfileName, profiles, type SwimConfig, wrap } from "@hearsay/core";
import type { PlanInputs } from "@hearsay/sim";
import { flagOf } from "./plan-flags.ts";
import { DEFAULT_COLUMNS } from "./plan-text.ts";

export interface AgentValues {
  /** The content of a configuration file. */
  readonly config: Readonly<Record<string, string | number>>;
  /** The settings that differ from the profile, and that an agent does not have. */
  readonly libraryOnly: readonly string[];
}

export function agentValues({ config: planned, hostGraceMs = 0 }: PlanInputs, profile: ProfileName): AgentValues {
  const config: Record<string, string | number> = { profile };
  const libraryOnly: string[] = [];
  for (const [name, value] of Object.entries(planned)) {
    // A repeated value is not neutral: unlike the profile, an explicit interval or fan-out also governs replicated keys.
    if (value === profiles[profile][name as keyof SwimConfig]) continue;
    const setting = Object.values(agentSettings).find(({ option }) => option === `config.${name}`);
    if (setting === undefined) libraryOnly.push(name);
    else config[setting.key] = setting.kind === "duration" ? formatDuration(value) : value;
  }
  if (hostGraceMs > 0) config.host_grace = formatDuration(hostGraceMs);
  return { config, libraryOnly };
}

export function agentValuesText({ config, libraryOnly }: AgentValues, columns = DEFAULT_COLUMNS): string {
  const file = JSON.stringify(config, undefined, 2).replaceAll(/^/gm, "  ");
  const lines = ["", "Configuration file for agents", file];
  if (libraryOnly.length > 0) {
    const flags = libraryOnly.map(flagOf).join(", ");
    lines.push(...wrap(`Agents have no setting for ${flags}. In the library, use the config option.`, columns, "  "));
  }
  return `${lines.join("\n")}\n`;
}
