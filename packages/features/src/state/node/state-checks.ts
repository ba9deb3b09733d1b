/**
 * Checks the arguments of the methods of replicated state. The protocol machine makes the checks that depend on the state
 * itself.
 */

import { NodeError, optionError, show } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import { checkScope } from "@hearsay/node/options/call-checks";
import { callOptions, refuseListener } from "@hearsay/node/options/call-options";
import { maxKeyBytes, maxTtlMs } from "../protocol/config/config.ts";
import { reservedPrefixOf } from "../protocol/config/reserved-keys.ts";
import type { ScopeOptions, SetOptions, WatchOptions } from "./state-api.ts";

export function checkKeyName(key: unknown): string {
  return checkName("the key", key, maxKeyBytes);
}

/** A string that no write accepts is only a key without a value. @throws NodeError BAD_KEY_NAME */
export function checkReadKey(key: unknown): string {
  return typeof key === "string" ? key : checkKeyName(key);
}

/** @throws NodeError BAD_OPTION */
export function checkWrite(method: string, options: SetOptions | undefined): SetOptions {
  const known = ["ttl", "ttlMs", ...scopeOf(method), "signal"];
  const form = method === "counter.add" ? "counter(name).add(amount" : `${method}(key, value`;
  const usage = `use node.${form}, { ttl }), with ttl in milliseconds`;
  const { signal, ttlMs, ttl = ttlMs } = callOptions(method, options, known, usage);
  if (ttl !== undefined && !(Number.isInteger(ttl) && ttl >= 1 && ttl <= maxTtlMs)) {
    const problem = `must be an integer from 1 to ${maxTtlMs} (milliseconds)`;
    throw optionError(Object.is(ttl, ttlMs) ? "ttlMs" : "ttl", ttl, problem);
  }
  return {
    ...(ttl === undefined ? {} : { ttl }),
    ...(signal ? { signal } : {}),
  };
}

/** Keys that hold deletions of counters cannot be written as shared keys. @throws NodeError BAD_KEY_NAME */
export function checkSharedKey(key: unknown): string {
  const name = checkKeyName(key);
  const prefix = reservedPrefixOf(name);
  if (prefix === undefined) return name;
  throw new NodeError("BAD_KEY_NAME", `the key ${show(key)} begins with ${show(prefix)}, which is reserved`);
}

const scopeOf = (method: string) => (method.startsWith("shared.") ? ["scope"] : []);

/** The scope in the options of a call that reads shared keys or counters. @throws NodeError BAD_OPTION */
export function scopeIn(method: string, options: ScopeOptions | undefined): Scope {
  return checkScope(callOptions(method, options, ["scope"]).scope);
}

/** @throws NodeError BAD_OPTION */
export function checkPrefix(prefix: unknown): string {
  if (typeof prefix === "string") return prefix;
  throw optionError("prefix", prefix, "must be a string");
}

/** @throws NodeError BAD_OPTION */
export function checkWatch(
  method: "state.watch" | "shared.watch",
  prefix: unknown,
  options: WatchOptions | undefined,
  ignored: readonly unknown[],
): WatchOptions & { readonly prefix: string } {
  refuseListener(method, prefix, options, ...ignored);
  const checked = checkPrefix(prefix);
  const { initial = false, signal } = callOptions(method, options, ["initial", ...scopeOf(method), "signal"]);
  if (typeof initial !== "boolean") throw optionError("initial", initial, "must be a boolean");
  return { prefix: checked, initial, ...(signal ? { signal } : {}) };
}

/** @throws NodeError BAD_KEY_NAME */
export function checkName(what: string, name: unknown, mostBytes: number): string {
  const problem = nameProblem(name, mostBytes);
  if (problem !== undefined) {
    throw new NodeError("BAD_KEY_NAME", `${what} ${problem}`);
  }
  return name as string;
}

function nameProblem(name: unknown, mostBytes: number): string | undefined {
  if (typeof name !== "string") return `must be a string, received ${show(name)}`;
  if (/\p{Surrogate}/u.test(name)) return `must be well-formed Unicode, received ${show(name)}`;
  const bytes = Buffer.byteLength(name);
  return bytes >= 1 && bytes <= mostBytes
    ? undefined
    : `must be 1 to ${mostBytes} bytes long, received ${show(name)} (${bytes} bytes)`;
}
