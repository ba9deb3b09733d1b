/**
 * Converts errors of the protocol machine to `NodeError`s. The message is the machine's, which is Serf's where Serf has one.
 */

import { SerfError, type SerfErrorCode } from "@hearsay/serf";
import { NodeError, type NodeErrorCode } from "../api/errors.ts";

const codes: Partial<Record<SerfErrorCode, NodeErrorCode>> = {
  "not-alive": "LEFT",
  "leave-in-progress": "LEFT",
  "tags-too-long": "TAGS_TOO_LARGE",
  "event-too-long": "EVENT_TOO_LARGE",
  "event-queue-full": "EVENT_QUEUE_FULL",
  "query-too-long": "QUERY_TOO_LARGE",
  "query-filter": "BAD_OPTION",
  "too-many-queries": "TOO_MANY_QUERIES",
  "response-too-long": "RESPONSE_TOO_LARGE",
  "response-sent": "ALREADY_ANSWERED",
  "response-late": "TOO_LATE",
  unsupported: "UNSUPPORTED",
};

/** Runs a command. An error of the protocol machine is thrown as a `NodeError`, with the original as its `cause`. */
export function withNodeErrors<T>(command: () => T): T {
  try {
    return command();
  } catch (error) {
    const code = error instanceof SerfError ? codes[error.code] : undefined;
    if (error instanceof SerfError && code) throw new NodeError(code, error.message, { cause: error });
    throw error;
  }
}
