/** Errors of the HTTP API: a status, and a body with a stable code and one sentence. */

import type { NodeError } from "@hearsay/node/api/errors";
import * as v from "valibot";
import { Refusal } from "../../operations/refusal.ts";
import { described, text } from "./describe.ts";

/** The body of every error. */
export const problemSchema = v.object({
  code: text("A code of this API or of the library. It does not change between releases."),
  message: text("One sentence for people."),
  reasons: v.optional(described("Of a failed health check: the codes of the reasons.", v.array(v.string()))),
});
export type ProblemBody = v.InferOutput<typeof problemSchema>;

/** Thrown by routes and checks. */
export class HttpProblem extends Error {
  override readonly name = "HttpProblem";
  readonly status: number;
  readonly code: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly reasons: string[] | undefined;

  constructor(
    status: number,
    code: string,
    message: string,
    headers: Readonly<Record<string, string>> = {},
    reasons?: string[],
  ) {
    super(message);
    this.status = status;
    this.code = code;
    this.headers = headers;
    this.reasons = reasons;
  }
}

/** Statuses by the code of a `NodeError`. Codes that are missing here and in the features' tables are the caller's mistakes: 400. */
const STATUS_OF_CODE: Readonly<Record<string, number>> = {
  UNKNOWN_MEMBER: 404,
  ALREADY_ANSWERED: 409,
  TOO_LATE: 410,
  ALREADY_OPEN: 409,
  OLD_MEMBER: 409,
  KEY_IN_USE: 409,
  TAGS_TOO_LARGE: 413,
  META_TOO_LARGE: 413,
  MESSAGE_TOO_LARGE: 413,
  EVENT_TOO_LARGE: 413,
  QUERY_TOO_LARGE: 413,
  RESPONSE_TOO_LARGE: 413,
  UNSUPPORTED: 501,
  EVENT_QUEUE_FULL: 503,
  TOO_MANY_QUERIES: 503,
  KEYRING_FILE: 500,
  SNAPSHOT: 500,
  WORKER_FAILED: 500,
  INTERNAL: 500,
  LEFT: 503,
  CLOSED: 503,
  ABORTED: 503,
  TIMED_OUT: 504,
};

/** Converts what a route has thrown. Undefined for an error that is a bug of the agent. */
export function problemOf(error: unknown, statuses: typeof STATUS_OF_CODE = {}): HttpProblem | undefined {
  if (error instanceof HttpProblem) return error;
  if (error instanceof Refusal) return new HttpProblem(error.status, error.code, error.message);
  if (!(error instanceof Error) || error.name !== "NodeError") return undefined;
  const { code, message } = error as NodeError;
  return new HttpProblem(STATUS_OF_CODE[code] ?? statuses[code] ?? 400, code, message);
}
