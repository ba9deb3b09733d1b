/** Flags that several commands share, and commands with subcommands. */
import type { CommandSpec, FlagSpec } from "../spec.ts";

export const FORMAT: FlagSpec = { name: "format", value: "FORMAT", help: "text (the default) or json." };

export const scopeFlag = (help: string): FlagSpec => ({ name: "scope", value: "SCOPE", help });

/** A command that only has subcommands. */
export function family(
  name: string,
  verbs: readonly CommandSpec[],
  texts: Pick<CommandSpec, "summary" | "about">,
): CommandSpec {
  const load = () => Promise.reject(new Error(`${name} requires a subcommand`));
  return { name, flags: [], verbs, load, ...texts };
}
