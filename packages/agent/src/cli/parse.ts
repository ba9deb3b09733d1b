/** Parses the words of a command line by the command's description. */
import { readWords } from "./argv.ts";
import { type CommandSpec, Flags, UsageError } from "./spec.ts";

/** Throws UsageError. */
export function parseCommand(
  spec: CommandSpec,
  argv: readonly string[],
): { readonly flags: Flags; readonly args: readonly string[] } {
  const { given, args } = readWords(argv, spec.flags, spec.flagsFirst);
  // "bash | zsh | fish" is one argument with three choices.
  const names = spec.args?.match(/\S+(?: \| \S+)*/g) ?? [];
  const missing = names.filter((name) => !name.startsWith("[")).slice(args.length);
  if (missing.length > 0) throw new UsageError(`${missing.join(" and ")} ${missing.length > 1 ? "are" : "is"} missing`);
  const surplus = args.slice(names.length);
  if (surplus.length > 0 && !spec.args?.endsWith("...")) {
    // The user probably knows commands that accept flags after arguments.
    const hint = spec.flagsFirst && surplus[0]!.startsWith("-") ? "; flags must come before the first argument" : "";
    throw new UsageError(`too many arguments: ${surplus.join(" ")}${hint}`);
  }
  return { flags: new Flags(given), args };
}
