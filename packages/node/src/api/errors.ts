/**
 * The errors that this package throws or emits. `code` does not change between releases. `message` is one line for people: the
 * problem, where it is, and what is expected. `cause` holds the system's error if there is one.
 */

import { types } from "node:util";
import { onAbort } from "./on-abort.ts";

/**
 * After an error nothing was changed, sent or started, unless the last column says otherwise.
 *
 * | code | cause | state of the node, or remedy |
 * | --- | --- | --- |
 * | `ADDRESS_IN_USE` | another process has the port, for UDP or TCP | |
 * | `ADDRESS_NOT_AVAILABLE` | the bind address is not an address of this machine | |
 * | `BIND_FAILED` | binding failed for another reason, such as missing rights | |
 * | `BAD_OPTION` | an option or argument is wrong; `option` names it | |
 * | `BAD_KEY` | an encryption key has the wrong form or length | |
 * | `BAD_ADDRESS` | a text is not an address of the expected form | |
 * | `UNRESOLVED` | DNS has no usable address for a name | a later attempt may succeed |
 * | `TAGS_TOO_LARGE` | the tags exceed 512 bytes | |
 * | `META_TOO_LARGE` | raw pools: `meta` exceeds 512 bytes | |
 * | `MESSAGE_TOO_LARGE` | raw pools: the message fits no packet, or with `reliable` exceeds 20 MiB | |
 * | `UNKNOWN_MEMBER` | no member has this name | |
 * | `EVENT_TOO_LARGE` | a user event exceeds its limit, or fits no packet | |
 * | `EVENT_QUEUE_FULL` | too many user events of this node wait to be sent | send fewer a second, or try later |
 * | `QUERY_TOO_LARGE` | a query exceeds its limit, or fits no packet | |
 * | `TOO_MANY_QUERIES` | 1,024 queries of this node are open | wait until one ends |
 * | `RESPONSE_TOO_LARGE` | a response exceeds its limit, or fits no packet | the query can still be answered |
 * | `ALREADY_ANSWERED` | this node has answered the query already | |
 * | `TOO_LATE` | the deadline of the query has passed | |
 * | `UNSUPPORTED` | the Serf protocol version does not have the feature, the node has no replicated state or no signed claims, or Node.js is too old | |
 * | `KEYRING_FILE` | the keyring file is missing, broken or empty | |
 * | `IDENTITY_FILE` | the identity file is broken, or can be neither read nor created | |
 * | `SNAPSHOT` | the snapshot file can be neither read nor created | |
 * | `BAD_KEY_NAME` | the name of a key, counter, aggregate or channel is not allowed | |
 * | `BAD_VALUE` | a value is neither bytes nor anything that JSON can hold | |
 * | `VALUE_TOO_LARGE` | a value exceeds `state.maxValueBytes` | |
 * | `TOO_MANY_KEYS` | the map of this node, or the shared map, is full, or 1,024 keys are revoked | |
 * | `TOO_MANY_COUNTERS` | the pool has as many counters as it can hold | |
 * | `OLD_MEMBER` | a living member has a version that does not know this call; the message names it | |
 * | `COUNTER_OVERFLOW` | the additions of this process to a counter would exceed 2^53 - 1 | |
 * | `ALREADY_OPEN` | this node takes part in the aggregate already, or has a handler with this name | |
 * | `TOO_MANY_AGGREGATES` | this node takes part in 256 aggregates, or in 8 over all zones | |
 * | `CHANNEL_FULL` | too many messages of this node wait for a subscriber, or it or its zone uses too many channels | publish fewer a second |
 * | `MESSAGES_MISSED` | Socket.IO messages of another server were no longer kept when this server could receive them | the clients of this server lack them |
 * | `ROLLOUT` | the roll-out does not exist, or its phase does not allow the change | |
 * | `STATE_FILE` | `stateFile` or its log cannot be read, created or written | after the start: the change takes effect but is not saved |
 * | `ZONES_NOT_READY` | the keys of all zones cannot be changed: a zone cannot be reached, or the key is missing or in use in one | |
 * | `UNKNOWN_FILE` | no file of this name and version is published, or its publisher is not accepted | |
 * | `FILE_EXISTS` | the version of the file was published with another content | choose another version |
 * | `NOT_PUBLISHER` | a file cannot be withdrawn, because this node's key is not in `files.publishers` | withdraw it on a publisher |
 * | `FILE_STORAGE` | a file cannot be read, or the folder of files is full or cannot be written | what was fetched stays, and the next call continues |
 * | `MEMBER_GONE` | the member of a request has failed, is leaving or has left | |
 * | `UNREACHABLE` | the member of a request cannot be reached by TCP | |
 * | `NO_HANDLER` | the member of a request has no handler with this name | |
 * | `OVERLOADED` | this node or the member has too many open requests | try again later |
 * | `HANDLER_FAILED` | the handler of a request threw; `cause` has its message and code | the handler has run |
 * | `REPLY_LOST` | a request was sent, and its reply cannot arrive | the handler may have run |
 * | `NO_OWNER` | a ring is empty, or its members do not agree on the owner of a key | try again later |
 * | `TIMED_OUT` | a change has not spread in time, or a request has no reply | it may still spread; the handler may have run |
 * | `CLOSED` | the node was closed before or during the call | a call under way may have taken effect |
 * | `LEFT` | the node is leaving or has left the pool | |
 * | `REENTRANT` | the call came from an aggregate's source, or in a raw pool from `localState` or `acceptMerge` | call it later |
 * | `ABORTED` | the call's AbortSignal fired; `cause` is its reason | work that had begun continues |
 * | `WORKER_FAILED` | the worker thread of an isolated node died | the node is closed |
 * | `INTERNAL` | a fault in this library; please report it with its `cause` | the node is closed |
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
  | "UNKNOWN_FILE"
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
  override readonly name = "NodeError";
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
 * A BAD_OPTION error with the message `option: "value" is …; want …`. The value is shortened. Not for encryption keys, which no
 * message may contain.
 */
export function optionError(option: string, value: unknown, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? { option } : { option, cause };
  return new NodeError("BAD_OPTION", `${option}: ${show(value)} ${problem}`, details);
}

/** Formats a value for an error message. */
export function show(value: unknown): string {
  let text: string;
  if (typeof value === "string") text = JSON.stringify(value);
  else if (typeof value === "number" || typeof value === "boolean" || value == null) text = String(value);
  else if (typeof value === "function") text = "a function";
  else if (types.isUint8Array(value)) text = `${value.length} bytes`;
  else {
    try {
      text = JSON.stringify(value) ?? typeof value;
    } catch {
      text = typeof value;
    }
  }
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
    "the node waits for its delegate's answer; call it after the delegate has returned",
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
  const details = { cause: error, option: "bind" };
  switch (code) {
    case "EADDRINUSE":
      return new NodeError(
        "ADDRESS_IN_USE",
        `bind: ${where} (${transport}) is in use by another process; stop it, or bind another port (port 0 picks a free one)`,
        details,
      );
    case "EADDRNOTAVAIL":
    case "EAFNOSUPPORT":
      return new NodeError(
        "ADDRESS_NOT_AVAILABLE",
        `bind: ${where} (${transport}) is no address of this machine; bind one of its addresses, 0.0.0.0 or [::]`,
        details,
      );
    case "EACCES":
    case "EPERM":
      return new NodeError(
        "BIND_FAILED",
        `bind: ${where} (${transport}) is not allowed for this user (${code}); use a port above 1023`,
        details,
      );
    default:
      return new NodeError(
        "BIND_FAILED",
        `bind: ${where} (${transport}) failed (${code ?? String(error)}); check address and port`,
        details,
      );
  }
}
