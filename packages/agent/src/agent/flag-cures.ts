/** Finds the errors of a node's start that a flag of the agent can cure. `hearsay validate` sees no flags, so it only warns of them. */
import type { NodeError } from "@hearsay/node/api/errors";
import type { BaseOptions } from "@hearsay/node/api/options-api";
import type { AgentConfig } from "../config/config.ts";
import { usesAccountKey } from "../config/loopback-rule.ts";
import type { Program } from "./feature.ts";

/**
 * Whether the error reports a missing key or another missing setting, and not a wrong value.
 * @param options the options that have caused the error
 */
export async function canFlagCure(
  { code, option = "" }: NodeError,
  config: AgentConfig,
  options: BaseOptions,
  program: Program,
): Promise<boolean> {
  if (code === "BAD_KEY") return usesAccountKey(config);
  if (code !== "BAD_OPTION") return false;
  const added = config.table.groups.find(({ settings = {} }) => option in settings)?.optionsOfFlags?.(config);
  if (added === undefined) return false;
  // A wrong value has the same code and option, but remains beside the flag.
  const { logger: _, ...unlogged } = options;
  const remaining = await program.checkStart({ ...unlogged, ...added });
  return !remaining.some((error) => error.option === option);
}
