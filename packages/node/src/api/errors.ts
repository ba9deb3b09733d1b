/**
 * The errors that this package throws or emits. `code` does not change between releases. `message` is one line for people: the
 * problem, where it is, and what is expected. `cause` holds the system's error if there is one.
 */

import { types } from "node:util";
import { onAbort } from "./on-abort.ts";

/**
 * The stable code of a `NodeError`. [Error codes](../../../../docs/reference/errors.md) gives the cause and the remedy for each code, and says which failed
 * calls can have an effect.
 */
export type NodeErrorCode =
  | "ADDRESS_IN_USE"
  | "ADDRESS_NOT_AVAILABLE"
  | "BIND_FAILED"
  | "BAD_OPTION"
  | "BAD_KEY"
  | "BAD_ADDRESS"
  | "UNRESOLVED"
  | "TAGS_TOO_LARGE"
  | "META_TOO_LARGE"
  | "MESSAGE_TOO_LARGE"
  | "UNKNOWN_MEMBER"
  | "EVENT_TOO_LARGE"
  | "EVENT_QUEUE_FULL"
  | "QUERY_TOO_LARGE"
  | "TOO_MANY_QUERIES"
  | "RESPONSE_TOO_LARGE"
  | "ALREADY_ANSWERED"
  | "TOO_LATE"
  | "UNSUPPORTED"
  | "KEYRING_FILE"
  | "IDENTITY_FILE"
  | "SNAPSHOT"
  | "BAD_KEY_NAME"
  | "BAD_VALUE"
  | "VALUE_TOO_LARGE"
  | "TOO_MANY_KEYS"
  | "TOO_MANY_COUNTERS"
  | "OLD_MEMBER"
  | "COUNTER_OVERFLOW"
  | "ALREADY_OPEN"
  | "TOO_MANY_AGGREGATES"
  | "CHANNEL_FULL"
  | "MESSAGES_MISSED"
  | "ROLLOUT"
  | "STATE_FILE"
  | "ZONES_NOT_READY"
  | "KEY_IN_USE"
  | "UNKNOWN_FILE"
  | "FILE_UNAVAILABLE"
  | "FILE_EXISTS"
  | "NOT_PUBLISHER"
  | "FILE_STORAGE"
  | "MEMBER_GONE"
  | "UNREACHABLE"
  | "NO_HANDLER"
  | "OVERLOADED"
  | "HANDLER_FAILED"
  | "REPLY_LOST"
  | "NO_OWNER"
  | "TIMED_OUT"
  | "CLOSED"
  | "LEFT"
  | "REENTRANT"
  | "ABORTED"
  | "WORKER_FAILED"
  | "INTERNAL";

/**
 * The error that this package throws, rejects with or emits. `code` is stable between releases. `message` is one line for people:
 * the problem, its place, and what is expected. `cause` holds the system's error if there is one.
 */
export class NodeError extends Error {
  /** The class name. */
  override readonly name = "NodeError";
  /** The kind of error. */
  readonly code: NodeErrorCode;
  /** The name of the wrong option, for codes such as `BAD_OPTION` and `BAD_KEY`. */
  readonly option: string | undefined;

  constructor(code: NodeErrorCode, message: string, details: { cause?: unknown; option?: string } = {}) {
    super(message, "cause" in details ? { cause: details.cause } : undefined);
    this.code = code;
    this.option = details.option;
  }

  // `instanceof` also accepts the errors of another copy of the library, as bundlers make them.
  static {
    const brand = Symbol.for("hearsay.NodeError");
    Object.defineProperty(NodeError.prototype, brand, { value: true });
    Object.defineProperty(NodeError, Symbol.hasInstance, {
      value(this: { readonly prototype: object }, value: object) {
        return this === NodeError ? brand in Object(value) : Object.prototype.isPrototypeOf.call(this.prototype, value);
      },
    });
  }
}

/**
 * A BAD_OPTION error such as `tags.n must be a string, received 1`, followed by the hint if there is one. The message contains the
 * start of the value, so this function must not get a value that may be secret.
 */
export function optionError(
  option: string,
  value: unknown,
  rule: string,
  {
    hint = durationHint(option, value, rule),
    cause,
  }: { readonly hint?: string | undefined; readonly cause?: unknown } = {},
): NodeError {
  const problem = `${option} ${rule}, received ${show(value)}`;
  const details = cause === undefined ? { option } : { option, cause };
  return new NodeError("BAD_OPTION", hint === undefined ? problem : `${problem}; ${hint}`, details);
}

/** The hint for a duration such as "5s" in an option that takes a number. */
function durationHint(option: string, value: unknown, rule: string): string | undefined {
  const isDuration = /(Ms|ttl|[tT]imeout|Interval)$/.test(option) && /number|integer| ms\b/.test(rule);
  return isDuration && typeof value === "string" ? "pass milliseconds as a number, such as 5000 for 5 s" : undefined;
}

/** The BAD_OPTION error for options that are no object. It omits a string, which may be a token or a URL with a password. */
export function optionsError(options: unknown, hint: string): NodeError {
  return badOption("options", `must be an object, received ${kindOf(options)}; ${hint}`);
}

function kindOf(options: unknown): string {
  if (typeof options === "string") return "a string";
  if (typeof options !== "object" || options === null) return show(options);
  return `an instance of ${Object.prototype.toString.call(options).slice("[object ".length, -1)}`;
}

/** A BAD_OPTION error without the value: for values that may be secret, and for rules that hold for any value. */
export function badOption(option: string, rule: string): NodeError {
  return new NodeError("BAD_OPTION", `${option} ${rule}`, { option });
}

/** Formats a value for an error message. */
export function show(value: unknown): string {
  let text: string;
  if (typeof value === "string") text = JSON.stringify(value);
  else if (typeof value === "number" || typeof value === "boolean" || value == null) text = String(value);
  else if (typeof value === "function") text = "a function";
  else if (types.isPromise(value)) text = "a promise";
  else if (types.isUint8Array(value)) text = `${value.length} bytes`;
  else {
    try {
      text = JSON.stringify(value) ?? typeof value;
    } catch {
      text = typeof value;
    }
  }
  return shortened(text);
}

/** The start of a text that an error message quotes. */
export function shortened(text: string): string {
  return text.length > 60 ? `${text.slice(0, 57)}…` : text;
}

export function closedError(): NodeError {
  return new NodeError("CLOSED", "the node is closed");
}

export function leftError(): NodeError {
  return new NodeError("LEFT", "the node is leaving or has left the pool");
}

export function reentrantError(): NodeError {
  return new NodeError(
    "REENTRANT",
    "this method cannot be called from a delegate callback; call it after the callback returns",
  );
}

export function abortedError(signal: AbortSignal, what: string): NodeError {
  return new NodeError("ABORTED", `${what} was aborted`, { cause: signal.reason });
}

/** Throws ABORTED if the signal has fired. */
export function throwIfAborted(signal: AbortSignal | undefined, what: string): void {
  if (signal?.aborted) throw abortedError(signal, what);
}

/**
 * Settles as `promise` does, or rejects with ABORTED if the signal fires first. The operation itself continues, and its later
 * errors are ignored.
 */
export function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined, what: string): Promise<T> {
  if (!signal) return promise;
  return new Promise<T>((resolve, reject) => {
    const abort = () => reject(abortedError(signal, what));
    if (signal.aborted) abort();
    const stopListening = onAbort(signal, abort);
    promise.then(resolve, reject).finally(stopListening);
  });
}

/**
 * Runs an operation unless the signal has fired. Rejects with ABORTED if it has, or if it fires meanwhile; the operation then
 * continues.
 */
export async function unlessAborted<T>(
  signal: AbortSignal | undefined,
  what: string,
  run: () => Promise<T>,
): Promise<T> {
  throwIfAborted(signal, what);
  return abortable(run(), signal, what);
}

/** The code of a system error, such as `ECONNREFUSED`, or undefined. */
export function systemCode(error: unknown): string | undefined {
  if (typeof error !== "object" || error === null || !("code" in error)) return undefined;
  return typeof error.code === "string" ? error.code : undefined;
}

/**
 * Converts the system's error of a failed bind.
 * @param where `host:port`
 */
export function bindError(error: unknown, where: string, transport: "UDP" | "TCP"): NodeError {
  const code = systemCode(error);
  const refusal = (nodeCode: NodeErrorCode, problem: string) =>
    new NodeError(nodeCode, `bind: ${where} (${transport}) ${problem}`, { cause: error, option: "bind" });
  if (code === "EADDRINUSE")
    return refusal(
      "ADDRESS_IN_USE",
      "is in use by another process; stop that process, or use another port (port 0 picks a free one)",
    );
  if (code === "EADDRNOTAVAIL" || code === "EAFNOSUPPORT")
    return refusal(
      "ADDRESS_NOT_AVAILABLE",
      "is not an address of this machine; bind to a local address, 0.0.0.0 or [::]",
    );
  if (code === "EACCES" || code === "EPERM")
    return refusal("BIND_FAILED", `is reserved or privileged (${code}); use another port above 1023`);
  if (code === "EMFILE" || code === "ENFILE")
    return refusal("BIND_FAILED", `failed: too many open files (${code}); raise the open file limit (ulimit -n)`);
  return refusal("BIND_FAILED", `failed (${code ?? String(error)}); check the address and port`);
}
