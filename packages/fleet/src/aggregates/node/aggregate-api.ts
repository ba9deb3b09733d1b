/** The public API of aggregates. */

import type { Scope } from "@hearsay/node/api/serf-api";

/** Settings of an aggregate. All members that take part need the same values, except for `signal`. */
export interface AggregateOptions {
  /**
   * Time between two exchanges with other members: ms, 1 to 3,600,000. Default 1000. Lower: newer results, at the cost of more packets.
   */
  readonly roundMs?: number;
  /**
   * Rounds in an epoch, after which all members start again with their present values: 10 to 1000. Default 50. Lower: newer
   * results with a larger error.
   */
  readonly epochRounds?: number;
  /**
   * Smallest possible value, such as 0 for a share. Values outside `least` and `greatest` are ignored, whichever member
   * reports them, so that one wrong member has a limited effect on the mean. Default: no limit.
   */
  readonly least?: number;
  /** Largest possible value, such as 1 for a share. Default: no limit. */
  readonly greatest?: number;
  /**
   * `"zone"`: over the members of this pool. With `levels` also `"region"`, over the members of its region, and `"all"`, over
   * the members of all zones. The estimate is then some seconds older, and has no quantiles. Default `"zone"`.
   */
  readonly scope?: Scope;
  /** Closes the aggregate. */
  readonly signal?: AbortSignal;
}

/** Options of `readAggregate`. */
export interface ReadAggregateOptions {
  /** The scope with which the members have opened the aggregate. `"zone"` also reads this zone's part of a wider aggregate. Default `"zone"`. */
  readonly scope?: Scope;
}

/** The present estimate of an aggregate. A snapshot of plain data. */
export interface AggregateReading {
  /** Time since the members took the values of this estimate: ms. Over several zones, the age of the oldest values. */
  readonly age: number;
  /** Number of the epoch that gave this estimate. Over several zones, this zone's epoch, or 0 if this zone has no values. */
  readonly epoch: number;
  /** Number of members that had a value. */
  readonly count: number;
  /** Sum of the values. */
  readonly sum: number;
  /** Mean of the values. */
  readonly mean: number;
  /** Smallest value. */
  readonly min: number;
  /** Largest value. */
  readonly max: number;
  /** Population variance of the values. */
  readonly variance: number;
  /** Quantiles 0.01, 0.05, 0.25, 0.5, 0.75, 0.95 and 0.99, as `p01` to `p99`. NaN while a quantile is unknown. */
  readonly quantiles: Readonly<Record<"p01" | "p05" | "p25" | "p50" | "p75" | "p95" | "p99", number>>;
  /** Estimated error of `mean`, relative to its absolute value or to the standard deviation, whichever is larger. */
  readonly meanError: number;
  /** Estimated relative error of `count` and `sum`. */
  readonly countError: number;
  /** Estimated relative error of a quantile. */
  readonly quantileError: number;
}

/** A statistic of one number of each member that takes part. */
export interface Aggregate extends Disposable {
  /** The aggregate's name. */
  readonly name: string;
  /** The latest estimate; undefined before the first result, and after two epochs without one. After `close` it stays the same. */
  read(): AggregateReading | undefined;
  /** Stops this node's participation. */
  close(): void;
}

/** The functions of a node for aggregates. */
export interface AggregateApi {
  /**
   * Takes part in the aggregate of this name (1 to 64 bytes) from its next epoch on.
   * @param source Returns this node's value. Called at the start of each epoch, with `isolate` once a round. If the result is
   * no finite number, this node is not counted. Methods that only read are allowed in it; others throw REENTRANT, except with
   * `isolate`. An exception surfaces as an uncaught exception.
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION, ALREADY_OPEN, TOO_MANY_AGGREGATES, CLOSED, LEFT, ABORTED
   * @example
   * const uptime = node.aggregate("uptime", () => process.uptime());
   * console.log(`mean uptime: ${uptime.read()?.mean ?? "not known yet"}`);
   */
  aggregate(name: string, source: () => number | undefined, options?: AggregateOptions): Aggregate;
  /**
   * The latest estimate of an aggregate, whether or not this node takes part in it. Undefined if this node has heard of no recent
   * result. The call sends nothing, and has no effect on the aggregate.
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION
   * @example
   * console.log(`mean uptime: ${node.readAggregate("uptime")?.mean ?? "not known yet"}`);
   */
  readAggregate(name: string, options?: ReadAggregateOptions): AggregateReading | undefined;
  /** Names of the aggregates that this node takes part in, in name order. */
  aggregates(): string[];
}
