/** The list of commands. The code of a command is loaded only when it runs, so that short commands start quickly. */
import type { Program } from "../../agent/feature.ts";
import type { Groups } from "../groups.ts";
import type { CommandSpec } from "../spec.ts";
import { agentSpec } from "./agent.ts";
import { ownSpecs } from "./agent-own.ts";
import { MESSAGE_SPECS } from "./messages.ts";
import { POOL_SPECS } from "./pool.ts";

/** The commands of the agent and of its features, and `others`, sorted by name. */
export function commandSpecs(program: Program, flagGroups: Groups, others: readonly CommandSpec[]): CommandSpec[] {
  const own = [agentSpec(program, flagGroups), ...ownSpecs(program), ...MESSAGE_SPECS, ...POOL_SPECS];
  const ofFeatures = program.features.flatMap(({ commands = [] }) => commands);
  return [...own, ...ofFeatures, ...others].sort((a, b) => (a.name < b.name ? -1 : 1));
}
