/** Wraps the application's logger: its own failures (a closed pipe, a full disk) must not interrupt the protocol machine. */

import type { Logger } from "../api/api.ts";

export function quietLogger(logger: Logger | undefined): Logger | undefined {
  if (!logger) return undefined;
  const write = isConsole(logger) ? consoleWriter(logger) : logger;
  const line = (level: keyof Logger) => (fields: object, message: string) => {
    try {
      write[level](fields, message);
    } catch {
      // The error cannot be reported anywhere.
    }
  };
  return { trace: line("trace"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}

/** `console`, or another `Console` of `node:console`. */
function isConsole(logger: object): boolean {
  return "groupEnd" in logger && "table" in logger;
}

/** Prints the message alone: the fields repeat what it says. `console.trace` would print a stack. */
function consoleWriter(logger: Logger): Logger {
  const print = logger as unknown as Record<keyof Logger, (text: string) => void>;
  const line = (level: keyof Logger) => (_: object, message: string) => print[level](`hearsay: ${message}`);
  return { trace: line("debug"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}
