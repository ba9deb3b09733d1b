/** Errors for invalid calls on counters. They are thrown before any change. */

export type CounterErrorCode =
  /** The name of a counter has 1 ... 128 bytes of UTF-8. */
  | "counter-name"
  /** An amount is a whole number from -(2^53 - 1) to 2^53 - 1. */
  | "counter-amount"
  /**
   * The sum that this process has added to, or subtracted from, the counter would exceed 2^53 - 1. Restart the process,
   * or count in larger units.
   */
  | "counter-overflow"
  /** The table has reached one of its `CounterLimits`. */
  | "counters-full"
  /** The writer's name or generation is invalid. */
  | "counter-writer";

export class CounterError extends Error {
  readonly code: CounterErrorCode;

  constructor(code: CounterErrorCode, message: string) {
    super(message);
    this.name = "CounterError";
    this.code = code;
  }
}
