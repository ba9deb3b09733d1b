/**
 * Reads the options argument of a node's methods. An unknown option is ignored with a process warning, because refusing it
 * would break programs that have worked so far. `createNode` and `createMemberlist` refuse unknown options.
 */

import type { CallOptions } from "../api/api.ts";
import { badOption, optionError } from "../api/errors.ts";
import { warnOnce } from "../log/process-warning.ts";
import { nearest } from "./nearest.ts";

/**
 * The options as an object with a checked `signal`.
 * @param known the names of all options of the method
 * @throws NodeError BAD_OPTION
 */
export function callOptions<T extends object>(
  method: string,
  options: T | undefined,
  known: readonly string[] = ["signal"],
): T & CallOptions {
  if (options === undefined) return {} as T & CallOptions;
  if (typeof options !== "object" || options === null) throw badOption("options", "must be an object");
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue;
    const near = nearest(name, known);
    const hint = near === undefined ? `; valid options: ${known.join(", ")}` : `; did you mean ${near}?`;
    warnOnce("HEARSAY_UNKNOWN_OPTION", `${method}() ignores the unknown option ${name}${hint}`);
  }
  checkSignal((options as CallOptions).signal);
  return options;
}

/** For methods that ignore an options argument that is no object, such as the index that `forEach` passes. */
export function lenient<T extends object>(options: T | undefined): T | undefined {
  return typeof options === "object" && options !== null ? options : undefined;
}

/**
 * Checks an `AbortSignal` of any realm, because test runners give programs their own class.
 * @throws NodeError BAD_OPTION
 */
export function checkSignal(signal: unknown): AbortSignal | undefined {
  if (signal === undefined || signal === null) return undefined;
  const { aborted, addEventListener } = signal as Partial<AbortSignal>;
  if (typeof aborted === "boolean" && typeof addEventListener === "function") return signal as AbortSignal;
  throw optionError("signal", signal, "must be an AbortSignal");
}
