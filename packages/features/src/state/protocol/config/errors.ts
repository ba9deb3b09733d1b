/** Errors for invalid calls. They are thrown before any change. */

export type StateErrorCode =
  /** A key has 1 … 255 bytes of UTF-8 and is well-formed Unicode. */
  | "key-invalid"
  /** The value is longer than `maxValueBytes`. */
  | "value-too-long"
  /**
   * This node's map is full (`maxKeysPerOwner`, `maxOwnerBytes`), or the shared map is (`maxSharedKeys`,
   * `maxSharedBytes`): delete some keys first.
   */
  | "too-many-keys"
  /** A time to live is a whole number of ms, 1 … 2^42. */
  | "ttl-invalid"
  /** The saved bytes are not a snapshot, or are truncated. */
  | "snapshot-invalid";

export class StateError extends Error {
  readonly code: StateErrorCode;

  constructor(code: StateErrorCode, message: string) {
    super(message);
    this.name = "StateError";
    this.code = code;
  }
}
