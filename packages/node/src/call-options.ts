/**
 * Reads the options argument of a node's methods. An unknown option is ignored with a process warning, because refusing it
 * would break programs that have worked so far. `createNode` and `createMemberlist` refuse unknown options.
 */

import type { CallOptions } from "./api.ts";
import { optionError } from "./errors.ts";
import { nearest } from "./nearest.ts";
import { warnOnce } from "./process-warning.ts";

/** Options of each method in addition to `signal`. */
const optionNames = {
  alive: ["self"],
  events: [],
  join: ["replay"],
  leave: [],
  metrics: ["serfNames"],
  forceLeave: ["prune"],
  setTags: [],
  userEvent: ["coalesce", "scope"],
  query: [
    ...["filterNodes", "filterTags", "uncheckedPatterns", "acks", "relayFactor"],
    ...["timeout", "timeoutMs", "endEarly", "scope"],
  ],
  "keys.install": ["scope"],
  "keys.use": ["scope"],
  "keys.remove": ["scope"],
  "keys.list": ["scope"],
  "identity.show": [],
  "identity.revoke": [],
  "identity.forget": [],
  "state.set": ["ttl", "ttlMs"],
  "state.delete": [],
  "state.watch": ["initial"],
  "shared.get": ["scope"],
  "shared.entries": ["scope"],
  "shared.scan": ["scope"],
  "shared.count": ["scope"],
  "shared.set": ["ttl", "ttlMs", "scope"],
  "shared.delete": ["scope"],
  "shared.watch": ["initial", "scope"],
  counter: ["scope"],
  counters: ["scope"],
  "counter.add": ["ttl", "ttlMs"],
  "counter.delete": [],
  aggregate: ["roundMs", "epochRounds", "least", "greatest", "scope"],
  saveState: [],
  ready: [],
  publishFile: ["name", "version", "scope"],
  fetchFile: ["version", "pin"],
  files: [],
  removeFile: ["version", "everywhere"],
  channel: ["scope"],
  "channel.publish": [],
  "channel.subscribe": ["position"],
  rollout: ["version", "apply", "isHealthy", "checkTimeoutMs"],
  "rollouts.start": ["stages", "healthy", "forMs", "atLeast", "aggregate", "applyTimeoutMs", "requireFiles"],
  "rollouts.key": [],
  "rollouts.status": [],
  "rollouts.names": [],
  "rollouts.pause": [],
  "rollouts.resume": [],
  "rollouts.stop": [],
  "rollouts.back": [],
  devices: [],
  zones: [],
  "device.wake": [],
  setMeta: [],
  send: ["reliable"],
} as const satisfies Readonly<Record<string, readonly string[]>>;

export type Method = keyof typeof optionNames;

const sharedReads = ["shared.get", "shared.entries", "shared.scan", "shared.count"] as const;

/** Methods without a `signal`, because they return at once. */
const immediateMethods: ReadonlySet<Method> = new Set<Method>([
  ...(["alive", "metrics", "send", "channel", "counter", "counters"] as const),
  ...sharedReads,
]);

/** Methods that ignore an options argument that is no object, such as the index that `forEach` passes. */
const lenientMethods: ReadonlySet<Method> = new Set<Method>([
  ...(["events", "join", "leave", "forceLeave", "setTags", "userEvent", "setMeta", "send", "channel"] as const),
  ...(["keys.install", "keys.use", "keys.remove", "keys.list", "counter", "counters"] as const),
  ...sharedReads,
]);

/**
 * The options as an object with a checked `signal`.
 * @throws NodeError BAD_OPTION
 */
export function callOptions<T extends object>(method: Method, options: T | undefined): T & CallOptions {
  if (typeof options !== "object" || options === null) {
    if (options === undefined || lenientMethods.has(method)) return {} as T & CallOptions;
    throw optionError("options", options, "is no object");
  }
  const known = [...optionNames[method], ...(immediateMethods.has(method) ? [] : ["signal"])];
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || known.includes(name)) continue;
    const near = nearest(name, known);
    const hint = near === undefined ? `; it has ${known.join(", ")}` : `; did you mean ${near}?`;
    warnOnce("HEARSAY_UNKNOWN_OPTION", `${method}() ignores the unknown option ${name}${hint}`);
  }
  checkSignal((options as CallOptions).signal);
  return options;
}

/**
 * Checks an `AbortSignal` of any realm, because test runners give programs their own class.
 * @throws NodeError BAD_OPTION
 */
export function checkSignal(signal: unknown): AbortSignal | undefined {
  if (signal === undefined || signal === null) return undefined;
  const { aborted, addEventListener } = signal as Partial<AbortSignal>;
  if (typeof aborted === "boolean" && typeof addEventListener === "function") return signal as AbortSignal;
  throw optionError("signal", signal, "is no AbortSignal");
}
