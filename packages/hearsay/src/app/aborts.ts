/** Recognises the error with which a client rejects a call whose `AbortSignal` has fired. */

/** Of an error, or of its class: node-redis and OpenAI's client leave `name` at "Error". */
const ABORT_NAMES = ["AbortError", "APIUserAbortError"];
/** Of a node, and of axios. */
const ABORT_CODES = ["ABORTED", "ERR_CANCELED"];
/** Causes can form a circle. */
const MAX_DEPTH = 8;

/** A client or the program may wrap the abort in another error. The abort by `AbortSignal.timeout` is a failure, and does not count. */
export function isAbort(error: unknown, depth = 0): boolean {
  if (typeof error !== "object" || depth > MAX_DEPTH) return false;
  const { name, code, cause, errors, config, constructor: kind } = Object(error);
  // axios sets no cause, but keeps the signal.
  if ((cause ?? config?.signal?.reason)?.name === "TimeoutError") return false;
  if (ABORT_NAMES.includes(name) || ABORT_NAMES.includes(kind?.name) || ABORT_CODES.includes(code)) return true;
  const wrapped: unknown[] = Array.isArray(errors) && errors.length > 0 ? errors : [cause];
  return wrapped.every((inner) => isAbort(inner, depth + 1));
}
