/**
 * Reasons for dropping input from the network. The words are a stable contract: counters, logs and tests use them.
 * `docs/reference/warnings.md#drop-reasons` has the remedies.
 */
export type DropReason =
  // framing
  | "empty"
  | "label-malformed"
  | "label-mismatch"
  | "not-encrypted"
  | "decrypt-failed"
  | "encryption-version"
  | "crc-mismatch"
  | "unknown-type"
  | "compound-truncated"
  | "compress-algorithm"
  | "compress-corrupt"
  | "compress-too-large"
  | "nesting-too-deep"
  | "stream-too-large"
  | "stream-truncated"
  // fields
  | "msgpack-invalid"
  | "msgpack-truncated"
  | "msgpack-too-deep"
  | "field-range"
  | "name-invalid"
  | "name-too-long"
  | "meta-too-long"
  | "address-length"
  | "version-vector"
  | "count-too-large"
  // refused by the SWIM state machine
  | "address-not-allowed"
  | "incarnation-zero"
  | "incarnation-wrap"
  | "member-limit"
  | "version-mismatch"
  | "merge-refused"
  | "member-unsupported"
  | "unknown-ack"
  | "relay-limit"
  | "stream-unexpected"
  | "queue-full"
  | "broadcast-queue-full"
  | "send-queue-full"
  | "send-too-large"
  | "local-state-invalid"
  | "message-too-large";
