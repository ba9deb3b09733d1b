/** Parses the words of a command line by the command's description. */
import { readWords } from "./argv.ts";
import { type CommandSpec, Flags, UsageError } from "./spec.ts";

/** The name of the first subcommand that ends with a word, such as "state get" for "get". */
export function subcommandFor(word: string, commands: readonly CommandSpec[]): string | undefined {
  return commands.flatMap((spec) => spec.verbs ?? []).find((verb) => verb.name.endsWith(` ${word}`))?.name;
}

/**
 * Throws UsageError.
 * @param commands those that the user may have meant instead
 */
export function parseCommand(
  spec: CommandSpec,
  argv: readonly string[],
  commands: readonly CommandSpec[] = [],
): { readonly flags: Flags; readonly args: readonly string[] } {
  const { given, args } = readWords(argv, spec.flags, spec.flagsFirst);
  // "bash | zsh | fish" is one argument with three choices.
  const names = spec.args?.match(/\S+(?: \| \S+)*/g) ?? [];
  const missing = names.filter((name) => !name.startsWith("[")).slice(args.length);
  if (missing.length > 0) throw new UsageError(`${missing.join(" and ")} ${missing.length > 1 ? "are" : "is"} missing`);
  const surplus = args.slice(names.length);
  if (surplus.length > 0 && !spec.args?.endsWith("...")) {
    const hint = surplusHint(spec, surplus[0]!, commands);
    throw new UsageError(`too many arguments: ${surplus.join(" ")}${hint ? `; ${hint}` : ""}`);
  }
  return { flags: new Flags(given), args };
}

/** The remedy for the first argument that a command does not take. */
function surplusHint(spec: CommandSpec, word: string, commands: readonly CommandSpec[]): string | undefined {
  // The user probably knows commands that accept flags after arguments.
  if (spec.flagsFirst && word.startsWith("-")) return "flags must come before the first argument";
  const other = subcommandFor(spec.name, commands);
  if (other !== undefined) return `did you mean "${other}"?`;
  // "true" and "false" were meant for a switch, such as `-detailed true`.
  const meant = /^(-|true$|false$)/.test(word) ? undefined : spec.meantBy?.(word);
  return meant && `did you mean ${meant}?`;
}
