/**
 * Handles write errors of standard output and standard error. Without a listener, an `error` event would end the process with a
 * stack trace.
 */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";
import { outputProblem } from "./line-output.ts";

/**
 * Call this once per process. An agent continues: its log counts the lost lines. A shell leaves its pool first. Any other command
 * ends, with success if the reader has closed the pipe (`hearsay members | head -1`), else with a message on standard error.
 */
export function guardStandardStreams(command: string | undefined): void {
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  process.on("exit", () => closeLost(terminals));
  process.stderr.on("error", () => {});
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (command === "agent" || command === "shell") return;
    if (error.code === "EPIPE") process.exit(0);
    process.stderr.write(`the output cannot be written: ${outputProblem(error)}\n`, () => process.exit(1));
  });
}

/**
 * Closes descriptors whose terminal has been closed. Node.js resets terminals when it exits, and aborts with a core dump if one
 * of them no longer exists. It skips closed descriptors.
 */
function closeLost(terminals: readonly number[]): void {
  for (const fd of terminals) {
    try {
      if (!isatty(fd)) closeSync(fd);
    } catch {
      // Closed already.
    }
  }
}
