/** Recognises loggers whose methods differ from pino's `(fields, message)`, and converts the calls for them. */

import { types } from "node:util";
import type { Logger } from "../api/api.ts";

/** The call of a logger's method: its name and its arguments. */
export type LoggerCall = readonly [method: string, ...args: unknown[]];
export type LoggerShape = (level: keyof Logger, fields: object, message: string) => LoggerCall;

/** A logger of an unknown kind is called as pino is. */
export function shapeOf(logger: object): LoggerShape {
  try {
    return recognise(logger);
  } catch {
    // A proxy, such as a mock or a remote object, may throw when it is inspected.
    return pinoCall;
  }
}

function recognise(logger: object): LoggerShape {
  if ("groupEnd" in logger && "table" in logger) return consoleCall;
  if (isNest(logger)) return nestCall;
  if (declaresTwoParameters(logger)) return pinoCall;
  if (isWinston(logger)) return (level, fields, message) => [winstonLevel(logger, level), message, fields];
  return pinoCall;
}

export function hasMethod(logger: object, name: string): boolean {
  try {
    return typeof Reflect.get(logger, name) === "function";
  } catch {
    // A strict mock throws for a property that it does not have.
    return false;
  }
}

const pinoCall: LoggerShape = (level, fields, message) => [level, fields, message];

/** pino's levels without `trace`, which winston lacks. */
const COMMON_LEVELS = ["debug", "info", "warn", "error"];

/** The methods of winston declare at most one parameter. A method with two may be an adapter, which takes the fields first. */
function declaresTwoParameters(logger: object): boolean {
  return COMMON_LEVELS.some((level) => {
    const count: unknown = hasMethod(logger, level) && Reflect.get(logger, level).length;
    // A remote method's `length` is another remote method, which a comparison would call.
    return typeof count === "number" && count >= 2;
  });
}

/** Prints the message alone: the fields repeat what it says. `console.trace` would print a stack. */
const consoleCall: LoggerShape = (level, _, message) => [level === "trace" ? "debug" : level, `hearsay: ${message}`];

/**
 * Whether the methods `levels` come from the object or prototype that defines a library's own method, or from one of its prototypes.
 * A subclass or a proxy that replaces one of them without that method may be an adapter, which takes the fields first.
 */
function hasOriginalLevels(logger: object, libraryMethod: string, levels: readonly string[]): boolean {
  const library = ownerOf(logger, libraryMethod);
  return levels.every((level) => library && Reflect.get(logger, level) === definedValue(library, level));
}

function ownerOf(object: object | null, name: string): object | null {
  return object && !Object.hasOwn(object, name) ? ownerOf(Object.getPrototypeOf(object), name) : object;
}

/** Bypasses the `get` of a proxy. */
function definedValue(object: object, name: string): unknown {
  return Object.getOwnPropertyDescriptor(ownerOf(object, name) ?? object, name)?.value;
}

/** winston defines `error` and `isErrorEnabled` on one prototype (`create-logger.js`). The module `winston` is a logger, too. */
function isWinston(logger: object): boolean {
  if (!("transports" in logger)) return false;
  // The module has no `trace`. An added `trace` or a proxy indicates an adapter.
  if (hasMethod(logger, "createLogger")) return !hasMethod(logger, "trace") && !types.isProxy(logger);
  return hasMethod(logger, "pipe") && hasOriginalLevels(logger, "isErrorEnabled", COMMON_LEVELS);
}

/** winston's default levels have `silly` for `trace`. Its syslog levels have `warning` for `warn`. */
function winstonLevel(logger: object, level: keyof Logger): string {
  if (level === "trace" && !hasMethod(logger, level)) return "silly";
  return level === "warn" && !hasMethod(logger, level) ? "warning" : level;
}

/**
 * NestJS's `LoggerService` has `log` in place of `info`, and no `trace`. The number of parameters tells nothing, because many
 * services declare `warn(message, context)`.
 */
function isNest(logger: object): boolean {
  const has = (name: string) => hasMethod(logger, name);
  return has("log") && !has("info") && !has("trace") && hasOriginalLevels(logger, "log", ["warn"]);
}

const NEST_METHODS = { trace: "verbose", debug: "debug", info: "log", warn: "warn", error: "error" } as const;

/** NestJS would print the fields as a second message. Its `error` takes a stack after the message. */
const nestCall: LoggerShape = (level, { err }: { err?: { stack?: unknown } }, message) =>
  level === "error" && typeof err?.stack === "string" ? [level, message, err.stack] : [NEST_METHODS[level], message];
