/**
 * Wraps the application's logger. Its own failures (a closed pipe, a full disk) must neither interrupt the protocol machine nor hide
 * a warning.
 */

import { types } from "node:util";
import type { Logger } from "../api/api.ts";
import { show } from "../api/errors.ts";
import { hasMethod, shapeOf } from "./logger-shapes.ts";
import { emitWarning, MAX_WARNINGS, warnOnce } from "./process-warning.ts";

const LEVELS = ["trace", "debug", "info", "warn", "error"] as const;

/** Undefined if the option is off or has no logging method. The process warnings then stay on. */
export function quietLogger(option: unknown): Logger | undefined {
  if (!option) return undefined;
  const logger: object = Object(option);
  if (!LEVELS.some((level) => hasMethod(logger, level))) {
    warnOfIgnoredLogger(option);
    return undefined;
  }
  const shape = shapeOf(logger);
  const rescued = new Set<string>();
  /** Turns a warning or an error that the logger has not taken into a process warning, once for each text. */
  const rescue = (level: keyof Logger, message: string, problem: string) => {
    if ((level !== "warn" && level !== "error") || rescued.has(message) || rescued.size >= MAX_WARNINGS) return;
    rescued.add(message);
    emitWarning("HEARSAY_LOGGER", `logger.${level} ${problem}, so this line was not logged: ${message}`);
  };
  const line = (level: keyof Logger) => (fields: object, message: string) => {
    const onError = (error: unknown) =>
      rescue(level, message, `has failed (${types.isNativeError(error) ? error.message : show(error)})`);
    try {
      const [name, ...args] = shape(level, fields, message);
      const method: unknown = Reflect.get(logger, name);
      if (typeof method !== "function") return rescue(level, message, "is not a function");
      const result: unknown = Reflect.apply(method, logger, args);
      if (types.isPromise(result)) result.catch(onError);
    } catch (error) {
      onError(error);
    }
  };
  return { trace: line("trace"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}

/** The warning omits the content of an object, which may be a logger's configuration with a token. */
function warnOfIgnoredLogger(option: unknown): void {
  const received = typeof option === "object" ? "an object without logging methods" : show(option);
  warnOnce(
    "HEARSAY_LOGGER",
    `logger must be console, or an object with methods such as warn(fields, message), received ${received}; the option is ignored`,
  );
}
