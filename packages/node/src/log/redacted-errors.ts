/** Prepares the program's errors for a log. The error of an HTTP client holds the request and the response, with their credentials. */

import { inspect } from "node:util";

/** The fields in which axios, got, ky, ofetch, superagent and the AWS SDK keep a request, its options or its response. */
const REQUEST_FIELDS = ["request", "response", "$response", "config", "options"];
/** The fields that hold another error. `SuppressedError` has the last two, and `ErrorEvent` the second. */
const CAUSE_FIELDS = ["cause", "error", "suppressed"];
/** A thrown `Response` or `ErrorEvent` has these fields only as getters. */
const TELLING_FIELDS = ["type", "status", "code", "message"];
/** Causes can form a circle. */
const MAX_DEPTH = 8;

const isObject = (value: unknown): value is Record<string, unknown> => Object(value) === value;

/** The stack, the causes and the fields with primitive values. */
export function errorText(error: unknown): string {
  return typeof error === "string" ? error : inspect(redacted(error, 0), { depth: null });
}

/** The error itself, unless it holds a request. A logger's serializers may need the class and the nested fields of other errors. */
export function loggableError(error: unknown): unknown {
  return holdsRequest(error, 0) ? redacted(error, 0) : error;
}

/** Other errors use the same field names, such as `response` in NestJS. */
const hasHeaders = (value: unknown) => isObject(value) && ("headers" in value || "getHeaders" in value);

function holdsRequest(error: unknown, depth: number): boolean {
  if (!isObject(error) || depth > MAX_DEPTH) return false;
  if (REQUEST_FIELDS.some((field) => hasHeaders(error[field]))) return true;
  return [...CAUSE_FIELDS.map((field) => error[field]), error.errors]
    .flat()
    .some((inner) => holdsRequest(inner, depth + 1));
}

function redacted(error: unknown, depth: number): unknown {
  if (!isObject(error)) return error;
  if (depth > MAX_DEPTH) return "…";
  const { errors } = error;
  const copy: Record<string, unknown> = "stack" in error ? Object(bareCopy(error)) : tellingFieldsOf(error);
  for (const [field, value] of Object.entries(error)) if (!isObject(value)) copy[field] = value;
  for (const field of CAUSE_FIELDS) if (error[field] !== undefined) copy[field] = redacted(error[field], depth + 1);
  if (Array.isArray(errors)) copy.errors = errors.map((inner) => redacted(inner, depth + 1));
  return copy;
}

function tellingFieldsOf(thrown: Record<string, unknown>): Record<string, unknown> {
  const fields = TELLING_FIELDS.filter((field) => thrown[field] !== undefined && !isObject(thrown[field]));
  return Object.fromEntries(fields.map((field) => [field, thrown[field]]));
}

function bareCopy({ name, message, stack }: Record<string, unknown>): Error {
  // `inspect` prints the name of the class, and pino logs it as `type`.
  const kind = Object.defineProperty(class extends Error {}, "name", { value: String(name) });
  kind.prototype.name = kind.name;
  return Object.assign(new kind(String(message)), { stack: String(stack ?? message) });
}
