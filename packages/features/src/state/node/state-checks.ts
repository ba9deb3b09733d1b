/**
 * Checks the arguments of the methods of replicated state. The protocol machine makes the checks that depend on the state
 * itself.
 */

import { badOption, NodeError, optionError, show } from "@hearsay/node/api/errors";
import type { Scope } from "@hearsay/node/api/serf-api";
import { checkFlag, checkScope } from "@hearsay/node/options/call-checks";
import { callOptions, refuseListener } from "@hearsay/node/options/call-options";
import { checkSetting } from "@hearsay/node/options/option-checks";
import { MAX_DELAY_MS } from "@hearsay/node/time/scheduler";
import { maxKeyBytes, maxTtlMs } from "../protocol/config/config.ts";
import { reservedPrefixOf } from "../protocol/config/reserved-keys.ts";
import type { Wait } from "./confirmation/write-waits.ts";
import type { ScopeOptions, SetOptions, WatchOptions, WriteOptions } from "./state-api.ts";

/** The default of `WriteOptions.timeoutMs`. A longer wait outlasts more faults, but holds the caller's own client for longer. */
const DEFAULT_WAIT_MS = 5000;

export interface CheckedWrite extends Wait {
  readonly ttl?: number | undefined;
}

export function checkKeyName(key: unknown): string {
  return checkName("the key", key, maxKeyBytes);
}

/** A string that no write accepts is only a key without a value. @throws NodeError BAD_KEY_NAME */
export function checkReadKey(key: unknown): string {
  return typeof key === "string" ? key : checkKeyName(key);
}

/** @throws NodeError BAD_OPTION */
export function checkWrite(method: string, options: SetOptions | undefined): CheckedWrite {
  const known = ["ttl", "ttlMs", ...scopeOf(method), "wait", "timeoutMs", "signal"];
  const form = method === "counter.add" ? "counter(name).add(amount" : `${method}(key, value`;
  const usage = `use node.${form}, { ttl }), with ttl in milliseconds`;
  const { signal, ttlMs, ttl = ttlMs } = callOptions(method, options, known, usage);
  if (ttl !== undefined && !(Number.isInteger(ttl) && ttl >= 1 && ttl <= maxTtlMs)) {
    const problem = `must be an integer from 1 to ${maxTtlMs} (milliseconds)`;
    throw optionError(Object.is(ttl, ttlMs) ? "ttlMs" : "ttl", ttl, problem);
  }
  return { ttl, waitMs: checkWait(options), signal };
}

/** @throws NodeError BAD_OPTION */
export function checkDeletion(method: string, options: WriteOptions | undefined): CheckedWrite {
  const { signal } = callOptions(method, options, [...scopeOf(method), "wait", "timeoutMs", "signal"]);
  return { waitMs: checkWait(options), signal };
}

function checkWait(options: WriteOptions = {}): number | undefined {
  const { wait = false, timeoutMs } = options;
  checkFlag("wait", wait);
  if (wait) return Number(checkSetting("timeoutMs", timeoutMs ?? DEFAULT_WAIT_MS, [1, MAX_DELAY_MS]));
  // The context of a roll-out has a time limit of its own, and programs pass it on for its signal.
  if (timeoutMs === undefined || "before" in options) return undefined;
  throw badOption("timeoutMs", "limits the wait for other members, so it needs wait: true");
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
