/**
 * The arguments with which Windows' `cmd` runs a command as at the prompt. If a line begins with a quote, `cmd /C` removes its first
 * and its last quote, unless these are the only quotes and enclose a program's path without special characters (see `cmd /?`).
 * Such a line needs an outer pair of quotes. A command that already has that pair stays unchanged.
 */

/** The first word is a program: its file name has no space, or has a program's extension. `"cut -d" " -f1"` is one enclosed command. */
const SEVERAL_QUOTED_WORDS = /^\s*"(([^"]*\\)?[^"\s\\]+|[^"]*\.(exe|cmd|bat))"\s.*"/i;
/** A program in `C:\Program Files (x86)`, for example. */
const PATH_WITH_PARENTHESIS = /^\s*"[a-z]:\\[^":]*\([^":]*\.(exe|cmd|bat)"/i;

export function cmdArguments(command: string): string[] {
  const losesQuotes = SEVERAL_QUOTED_WORDS.test(command) || PATH_WITH_PARENTHESIS.test(command);
  return ["/C", losesQuotes ? `"${command}"` : command];
}
