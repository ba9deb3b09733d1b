/** Generates help texts from the command descriptions. */
import { wrap } from "@hearsay/core";
import { type Groups, grouped } from "./groups.ts";
import type { CommandSpec, FlagSpec } from "./spec.ts";

/** The widest help text, also in a wider terminal: columns. */
const MAX_WIDTH = 110;
/** The narrowest column of descriptions. In a narrower terminal, the lines are broken by the terminal. */
const MIN_COLUMN = 30;

/** @param columns width of the terminal; undefined if the text goes elsewhere */
export function commandHelp({ name, args, about, flags, flagGroups }: CommandSpec, columns?: number): string {
  const width = Math.min(columns ?? MAX_WIDTH, MAX_WIDTH);
  const usage = ["hearsay", name, ...(flags.length > 0 ? ["[flags]"] : []), ...(args ? [args] : [])].join(" ");
  const column = Math.max(...flags.map((flag) => term(flag).length)) + 4;
  const sections = flagGroups === undefined ? [["Flags", flags] as const] : grouped(flags, flagGroups);
  const lists = sections.map(([title, some]) =>
    some.length === 0
      ? ""
      : `\n${title}:\n${some.map((flag) => entry(`  ${term(flag)}`, flag.help, column, width)).join("")}`,
  );
  return `Usage: ${usage}\n\n${paragraphs(about, width)}\n${lists.join("")}`;
}

export function overview(specs: readonly CommandSpec[], groups: Groups): string {
  const width = Math.max(...specs.map(({ name }) => name.length));
  const lists = grouped(specs, groups).map(
    ([title, some]) =>
      `${title}:\n${some.map(({ name, summary }) => `    ${name.padEnd(width)}    ${summary}\n`).join("")}`,
  );
  return `Usage: hearsay COMMAND [flags] [arguments]

${lists.join("\n")}
"hearsay COMMAND -h" explains a command.
`;
}

/** Help of a command with subcommands. */
export function verbsHelp({ name, about, verbs = [] }: CommandSpec, columns?: number): string {
  const width = Math.min(columns ?? MAX_WIDTH, MAX_WIDTH);
  const usages = verbs.map((verb) => [verbUsage(verb), verb.summary] as const);
  const column = Math.max(...usages.map(([usage]) => usage.length)) + 8;
  return `Usage: hearsay ${name} COMMAND [flags] [arguments]

${paragraphs(about, width)}

Commands:
${usages.map(([usage, summary]) => entry(`    ${usage}`, summary, column, width)).join("")}
"hearsay ${name} COMMAND -h" explains a command.
`;
}

/** A subcommand without the name of its command: `set KEY VALUE`. */
function verbUsage({ name, args }: CommandSpec): string {
  const verb = name.slice(name.indexOf(" ") + 1);
  return args === undefined ? verb : `${verb} ${args}`;
}

const term = ({ name, value }: FlagSpec): string => (value === undefined ? `-${name}` : `-${name}=${value}`);

/** A term with its description, whose lines begin at `column`. */
function entry(text: string, description: string, column: number, width: number): string {
  const lines = wrap(description, Math.max(MIN_COLUMN, width - column));
  return `${text.padEnd(column)}${lines.join(`\n${" ".repeat(column)}`)}\n`;
}

/** Breaks the lines of each paragraph anew. Indented lines are tables and stay as they are. */
function paragraphs(text: string, width: number): string {
  return text.replaceAll(/^\S.*(?:\n\S.*)*/gm, (lines) => wrap(lines.replaceAll("\n", " "), width).join("\n"));
}
