/** Standard output and standard error of a command's process: their write errors, and the batching of an agent's log lines. */
import { closeSync } from "node:fs";
import { isatty } from "node:tty";
import { outputProblem } from "./line-output.ts";
import type { Io } from "./spec.ts";

/** Number of waiting lines at which a batch is written without further delay. */
const maxBatchLines = 256;

/**
 * Handles write errors, which would otherwise end the process with a stack trace.
 *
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
    process.stderr.write(`cannot write the output: ${outputProblem(error)}\n`, () => process.exit(1));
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

/**
 * Writes the lines of one synchronous step with one system call: the first list of a large pool logs a line for each member.
 * Waiting lines are written before any text on standard error, and when the process exits, also by an uncaught exception.
 */
export function batchedWriters(): Pick<Io, "out" | "err"> {
  const waiting: Parameters<Io["out"]>[] = [];
  let isExiting = false;
  const flush = () => {
    const batch = waiting.splice(0);
    if (batch.length === 0) return;
    process.stdout.write(batch.map(([text]) => text).join(""), (error) => {
      for (const [, done] of batch) done?.(error);
    });
  };
  process.prependListener("exit", () => {
    isExiting = true;
    flush();
  });
  return {
    out(...line) {
      waiting.push(line);
      if (isExiting || waiting.length >= maxBatchLines) flush();
      else if (waiting.length === 1) queueMicrotask(flush);
    },
    err(text) {
      flush();
      process.stderr.write(text);
    },
  };
}
