/** Recognises the error with which a client rejects a call whose `AbortSignal` has fired. */

/** Of an error, or of its class: node-redis and OpenAI's client leave `name` at "Error". */
const ABORT_NAMES = ["AbortError", "APIUserAbortError"];
/** Of a node, and of axios. */
const ABORT_CODES = ["ABORTED", "ERR_CANCELED"];
/** Causes can form a circle. */
const MAX_DEPTH = 8;

/**
 * Whether this signal has caused the error. A client or the program may wrap the abort in another error. The abort by another signal,
 * such as the time limit of a request, is a failure.
 */
export function isAbortBy(signal: AbortSignal, error: unknown, depth = 0): boolean {
  if (!signal.aborted || typeof error !== "object" || depth > MAX_DEPTH) return false;
  if (error instanceof DOMException) return error === signal.reason;
  const { name, code, cause, errors, config, constructor: kind } = Object(error);
  // axios sets no cause, but keeps the signal.
  const reason = code === "ERR_CANCELED" ? config?.signal?.reason : undefined;
  const wrapped: unknown[] = [errors ?? reason ?? cause ?? []].flat();
  if (wrapped.length > 0) return wrapped.every((inner) => isAbortBy(signal, inner, depth + 1));
  return ABORT_NAMES.includes(name) || ABORT_NAMES.includes(kind?.name) || ABORT_CODES.includes(code);
}

/** Whether a call of Node.js, of the web's APIs or of a node was aborted, by any signal but a time limit's. */
export function isPlainAbort(error: unknown): boolean {
  const { name, code, cause } = Object(error);
  return (name === "AbortError" || code === "ABORTED") && cause?.name !== "TimeoutError";
}
