/** Reads the options argument of a node's methods, and refuses options and arguments that a method would ignore. */

import type { CallOptions } from "../api/api.ts";
import { NodeError, optionError, optionsError, shortened } from "../api/errors.ts";
import { warnOnce } from "../log/process-warning.ts";
import { MAX_DELAY_MS } from "../time/scheduler.ts";
import { nearest } from "./nearest.ts";
import { checkSetting } from "./option-checks.ts";
import { ownNameOf, suggestion } from "./unknown-option.ts";

/**
 * The contexts that a node passes to a program's functions. Programs pass them on as options for their `signal`, also spread into an
 * object with further options. An object is a context if it has a `signal` and all `marks` with their types.
 */
const contexts: readonly { readonly marks: Readonly<Record<string, string>>; readonly optional?: string }[] = [
  { marks: { from: "string", headers: "object" } },
  { marks: { time: "object" } },
  { marks: { isReleased: "function", reason: "string" } },
  { marks: { before: "string", timeoutMs: "number" }, optional: "file" },
];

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
  if (!isRecord(options))
    throw optionsError(options, usage ?? `the last argument of ${method}() is { ${known.join(", ")} }`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name) || isContextField(name, options)) continue;
    const meant = ownNameOf(name, known) ?? nearest(name, known);
    const hint = suggestion(meant, known) + (usage && meant === undefined ? `; ${usage}` : "");
    throw new NodeError("BAD_OPTION", `unknown option ${shortened(name)} of ${method}()${hint}`, { option: name });
  }
  checkSignal((options as CallOptions).signal);
  return options;
}

/** False also for objects whose content is not in their properties, such as a `Date`, a `Map` or an `AbortSignal`. */
function isRecord(value: unknown): value is object {
  return Object.prototype.toString.call(value) === "[object Object]";
}

function isContextField(name: string, options: object): boolean {
  // The smallest context has nothing but its signal.
  if (name === "signal" && Object.keys(options).length === 1) return true;
  if (!("signal" in options)) return false;
  return contexts.some(
    ({ marks, optional }) =>
      (name === "signal" || name === optional || Object.hasOwn(marks, name)) &&
      Object.entries(marks).every(([mark, type]) => typeof Reflect.get(options, mark) === type),
  );
}

/**
 * The usable options of `leave`, which no argument may prevent. A wrong option gets a warning. An argument that is not an object gets none,
 * because programs pass `leave` as a listener.
 */
export function leaveOptions(options: unknown, known: readonly string[]): CallOptions & { timeoutMs?: number } {
  const usable = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      warnOnce("HEARSAY_UNKNOWN_OPTION", `leave() ignores a wrong option: ${(error as Error).message}`);
      return undefined;
    }
  };
  if (!isRecord(options)) return {};
  const given: { readonly signal?: unknown; readonly timeoutMs?: unknown } = options;
  usable(() => callOptions("leave", given, known));
  const signal = usable(() => checkSignal(given.signal));
  const timeoutMs = usable(() =>
    given.timeoutMs === undefined ? undefined : Number(checkSetting("timeoutMs", given.timeoutMs, [0, MAX_DELAY_MS])),
  );
  return { ...(signal && { signal }), ...(timeoutMs !== undefined && { timeoutMs }) };
}

/**
 * Refuses a listener among the arguments of a method that returns a stream.
 * @throws NodeError BAD_OPTION
 */
export function refuseListener(method: string, ...args: readonly unknown[]): void {
  if (args.some((value) => typeof value === "function"))
    throw new NodeError("BAD_OPTION", `${method}() takes no listener; read the result with for await`);
}

/**
 * Refuses an argument of a method without parameters, where the caller expects it to act as a filter.
 * @throws NodeError BAD_OPTION
 */
export function refuseFilter(method: string, filter: unknown, hint: string): void {
  if (filter !== undefined) throw optionError(`${method}()`, filter, "takes no argument", { hint });
}

/** For methods that programs pass to `map`, which passes an index in place of the options. */
export function unlessIndex<T extends object>(options: T | undefined): T | undefined {
  return typeof options === "number" ? undefined : options;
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
