/** Removes the values of secret flags from the process list, which all accounts of the machine can read. */
import { readFileSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { CommandSpec, Flags } from "./spec.ts";

/** Leaves a command line without secrets unchanged. */
export function hideSecrets(spec: CommandSpec, flags: Flags): void {
  const names = spec.flags.flatMap(({ name, isSecret }) => (isSecret ? name : []));
  const secrets = flags.inOrder(names).filter((secret) => secret !== "");
  if (secrets.length === 0) return;
  const [, script = "", ...words] = process.argv;
  const shown = words.map((word) => {
    const value = word.replace(/^--?[\w-]+=/, "");
    if (secrets.includes(word)) return "*";
    return secrets.includes(value) ? `${word.slice(0, -value.length)}*` : word;
  });
  // The system cuts a title that is longer than the original command line, in which the script's path may be relative.
  setTitle([process.argv0, basename(script), ...shown].join(" "));
}

/** On Linux, a title also replaces the name of the process, by which init scripts and `pkill` find it. */
function setTitle(title: string): void {
  let name: string | undefined;
  try {
    name = readFileSync("/proc/self/comm", "utf8").trimEnd();
  } catch {
    // Only Linux has this file.
  }
  process.title = title;
  try {
    if (name !== undefined) writeFileSync("/proc/self/comm", name);
  } catch {
    // Without a writable /proc, the name is the start of the title.
  }
}
