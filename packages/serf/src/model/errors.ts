/** Errors for requests that the Serf layer refuses. They are thrown before anything has changed. */

export type SerfErrorCode =
  /** The encoded tags exceed 512 bytes: set fewer or shorter ones. */
  | "tags-too-long"
  /** The node is leaving or has left. */
  | "not-alive"
  /** `leave` was already called. */
  | "leave-in-progress"
  /** The user event exceeds the size limit or fits no packet. The message is Serf's where Serf has one. */
  | "event-too-long"
  /** The queue of this node's unsent user events is full. Try again when some have been sent. */
  | "event-queue-full"
  /** The query exceeds the size limit or fits no packet. */
  | "query-too-long"
  /** The pattern of a tag filter is invalid or too long: no member would match it. */
  | "query-filter"
  /** Too many queries of this node are open. */
  | "too-many-queries"
  /** The response exceeds the size limit or fits no packet. The query can still be answered. */
  | "response-too-long"
  | "response-sent"
  /** The deadline of the query has passed, or the query is unknown. */
  | "response-late"
  /** The Serf protocol version of this node lacks the feature. */
  | "unsupported"
  /** Another key operation of this node is running; only one may run at a time. */
  | "key-operation-busy"
  /** The requested Serf protocol version is not in the range 2 … 5. */
  | "protocol-version";

export class SerfError extends Error {
  readonly code: SerfErrorCode;

  constructor(code: SerfErrorCode, message: string) {
    super(message);
    this.name = "SerfError";
    this.code = code;
  }
}
