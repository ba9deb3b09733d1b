/**
 * Each printed command that removes, overwrites or copies refuses an unset variable. The guard must be in the command itself,
 * because a terminal continues with the next pasted line after an error. The test runs no command.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const root = fileURLToPath(new URL("../../", import.meta.url));

function pagesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return /^(\.|node_modules$|dist$)/.test(entry.name) ? [] : pagesIn(path);
    return path.endsWith(".md") ? [path] : [];
  });
}

const codeBlock = /^ *```(\w*)[^\n]*\n(.*?)^ *```/gms;

/** The commands of the shell blocks, and the inline code. A loop counts as one command. */
function commandsOf(page: string): string[] {
  const blocks = [...page.matchAll(codeBlock)].filter(([, language]) => /^(sh|bash|console|)$/.test(language!));
  const script = blocks.map(([, , code]) => code!.replace(/(\\|\||&&)\n/g, "$1 ")).join("");
  const commands = script.match(/^.*; do\n[\s\S]*?^ *done|.+/gm) ?? [];
  return [...commands, ...(page.replace(codeBlock, "").match(/`[^`\n]+`/g) ?? [])];
}

const changingWord =
  /\b(rm|rmdir|unlink|shred|truncate|mv|cp|scp|rsync|ln|install|dd|tee|tar|sed -i|chmod|chown|kill|delete|remove|create secret|secrets set)\b/;
const redirection = /(?<![=-])> *(?!&|\/dev\/null)\S/;
const changes = (command: string) => changingWord.test(command) || redirection.test(command);

function hasUnguardedVariable(command: string): boolean {
  const withoutGuard = /\$(?!\{\w+:\?)\{?\w/;
  // A guard within `$(…)` ends only the subshell. That suffices for an assignment, whose variable needs its own guard.
  const inSubshell = /(?<!^\w+=)\$\([^)]*\$/;
  return withoutGuard.test(command) || inSubshell.test(command);
}

const unsafeIn = (page: string) => commandsOf(page).filter(changes).filter(hasUnguardedVariable);

test("no page has such a command with an unguarded variable", () => {
  const pages = pagesIn(root).map((path) => readFileSync(path, "utf8"));
  expect(pages.flatMap(commandsOf).filter((one) => changes(one) && one.includes(":?}")).length).toBeGreaterThan(10);
  expect(pages.flatMap(unsafeIn)).toEqual([]);
});

test.each([
  'rm -f "$A".*',
  `rm -f \\\n "\${A?}".*`,
  `: "\${A:?}"\nrm "$A".*`,
  'echo "$A" > file',
  `cp file "$(dirname "\${A:?}")"/`,
  `for file in "$A".*; do\n  rm "\${file:?}"\ndone`,
])("the check finds %j", (command) => {
  expect(unsafeIn(["```sh", command, "```"].join("\n"))).toHaveLength(1);
});
