/**
 * Reads the options argument of a node's methods. An unknown option is ignored with a process warning, because refusing it
 * would break programs that have worked so far. `createNode` and `createMemberlist` refuse unknown options.
 */

import type { CallOptions } from "../api/api.ts";
import { optionError, optionsError } from "../api/errors.ts";
import { warnOnce } from "../log/process-warning.ts";
import { nearest } from "./nearest.ts";
import { ownNameOf, suggestion } from "./unknown-option.ts";

/** Most unknown options of one call that get a warning each. An argument with more is another kind of object, such as a server. */
const MAX_NAMED = 5;

/**
 * The options as an object with a checked `signal`.
 * @param known the names of all options of the method
 * @param usage the hint that shows the form of the call, for methods that often get another argument in place of the options
 * @throws NodeError BAD_OPTION
 */
export function callOptions<T extends object>(
  method: string,
  options: T | undefined,
  known: readonly string[] = ["signal"],
  usage?: string,
): T & CallOptions {
  if (options === undefined) return {} as T & CallOptions;
  if (typeof options === "function")
    throw optionsError(options, `${method}() takes no callback${usage ? `; ${usage}` : ""}`);
  if (typeof options !== "object" || options === null)
    throw optionsError(options, usage ?? `the last argument of ${method}() is { ${known.join(", ")} }`);
  const unknown: string[] = [];
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !known.includes(name)) unknown.push(name);
  }
  warnOfUnknown(method, unknown, known, usage);
  checkSignal((options as CallOptions).signal);
  return options;
}

function warnOfUnknown(method: string, unknown: readonly string[], known: readonly string[], usage?: string): void {
  if (unknown.length > MAX_NAMED) {
    const problem = `${method}() ignores ${unknown.length} unknown options, such as ${unknown[0]}`;
    warnOnce("HEARSAY_UNKNOWN_OPTION", problem + (usage ? `; ${usage}` : suggestion(undefined, known)));
    return;
  }
  for (const name of unknown) {
    const meant = ownNameOf(name, known) ?? nearest(name, known);
    const hint = suggestion(meant, known) + (usage && meant === undefined ? `; ${usage}` : "");
    warnOnce("HEARSAY_UNKNOWN_OPTION", `${method}() ignores the unknown option ${name}${hint}`);
  }
}

const READ_STREAM = "read the result with for await";

/**
 * Refuses a listener in place of an argument of a method that returns a stream.
 * @throws NodeError BAD_OPTION
 */
export function refuseListener(option: string, value: unknown, rule = "must be an object"): void {
  if (typeof value === "function") throw optionError(option, value, rule, { hint: READ_STREAM });
}

/** Warns of a listener among arguments that a method with a stream ignores. An error would stop programs that start. */
export function warnOfListener(method: string, ...ignored: readonly unknown[]): void {
  if (ignored.some((value) => typeof value === "function"))
    warnOnce("HEARSAY_UNKNOWN_OPTION", `${method}() never calls the function that it received; ${READ_STREAM}`);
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
