/**
 * Wraps the application's logger. Its own failures (a closed pipe, a full disk) must neither interrupt the protocol machine nor hide
 * a warning.
 */

import { types } from "node:util";
import type { Logger } from "../api/api.ts";
import { show } from "../api/errors.ts";
import { hasMethod, shapeOf } from "./logger-shapes.ts";
import { emitWarning, MAX_WARNINGS, warnOnce } from "./process-warning.ts";
import { loggableError } from "./redacted-errors.ts";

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
  const line = (level: keyof Logger) => (fields: object, message: string) => {
    /** Reports a warning or an error that the logger has not taken, once for each text. */
    const rescue = (problem: string, report: (text: string) => void) => {
      if ((level !== "warn" && level !== "error") || rescued.has(message) || rescued.size >= MAX_WARNINGS) return;
      rescued.add(message);
      report(`logger.${level} ${problem}, so this line was not logged: ${message}`);
    };
    const onError = (error: unknown) =>
      rescue(`has failed (${types.isNativeError(error) ? error.message : show(error)})`, printWarning);
    try {
      const loggable = "err" in fields ? { ...fields, err: loggableError(fields.err) } : fields;
      const [name, ...args] = shape(level, loggable, message);
      const method: unknown = Reflect.get(logger, name);
      if (typeof method !== "function")
        return rescue("is not a function", (text) => emitWarning("HEARSAY_LOGGER", text));
      const result: unknown = Reflect.apply(method, logger, args);
      if (types.isPromise(result)) result.catch(onError);
    } catch (error) {
      onError(error);
    }
  };
  return { trace: line("trace"), debug: line("debug"), info: line("info"), warn: line("warn"), error: line("error") };
}

/** Emits no event `warning`: the program's listener may pass it to the failing logger, whose error would then end the process. */
function printWarning(text: string): void {
  try {
    console.error(`[HEARSAY_LOGGER] HearsayWarning: ${text}`);
  } catch {
    // The program has redirected the console to the failing logger.
  }
}

function warnOfIgnoredLogger(option: unknown): void {
  warnOnce(
    "HEARSAY_LOGGER",
    `logger must be console, or an object with methods such as warn(fields, message), received ${describe(option)}; the option is ignored`,
  );
}

/** Omits the content of an object or a string, which may be a logger's configuration with a token. */
function describe(option: unknown): string {
  if (typeof option === "object") return "an object without logging methods";
  return typeof option === "string" ? "a string" : show(option);
}
