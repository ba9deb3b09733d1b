/** The public API of counters. */

import type { ScopeOptions, SetOptions, WriteOptions } from "../../state/node/state-api.ts";

/**
 * A number to which all members can add at the same time without coordination (a CRDT). Its value is exact once all additions
 * have arrived. Restarts and failures lose no addition that has reached a `stateFile` or another member.
 */
export interface Counter {
  /** The counter's name. */
  readonly name: string;
  /**
   * Adds a whole number, -(2^53 - 1) to 2^53 - 1; default 1. `value` includes it at once, with `isolate` when the call
   * resolves. Resolves when the addition survives the end of this process: with `stateFile` when it is written there, otherwise
   * at once. An addition that was under way when the process died may count or not.
   * @param options `ttl`: the counter ends on all members this long after its first `add`: ms. Use it for counters for each
   * minute or user. For an existing counter it has no effect. Members whose clocks differ end the counter at different moments.
   * @throws NodeError BAD_OPTION (amount, ttl), COUNTER_OVERFLOW (the additions of this process would exceed 2^53 - 1),
   * TOO_MANY_COUNTERS, STATE_FILE (the addition counts but could not be written), TIMED_OUT (with `wait`: it counts, but is not confirmed),
   * UNSUPPORTED, LEFT, CLOSED, ABORTED
   */
  add(amount?: number | bigint, options?: SetOptions): Promise<void>;
  /**
   * Removes, on all members, exactly the additions that `value` shows here. Additions that have not arrived yet remain. Resolves to
   * whether the counter existed here; with `stateFile`, when the deletion is written there.
   * @throws NodeError STATE_FILE (the deletion counts but could not be written), TIMED_OUT, TOO_MANY_COUNTERS, UNSUPPORTED, LEFT,
   * CLOSED, ABORTED
   */
  delete(options?: WriteOptions): Promise<boolean>;
  /** Sum of all additions that have arrived here, and that no deletion has removed. */
  value(): bigint;
  /**
   * Sum of the additions of one member in all its processes, as far as they have arrived here. Processes that ended long ago
   * are compacted: their additions then count in `value` only.
   * @param member default: this node
   */
  contribution(member?: string): bigint;
}

/** The functions of a node for counters. */
export interface CounterApi {
  /**
   * The counter of this name: 1 to 128 bytes. The first `add` creates it. With `scope: "all"` the members of all zones add to it, under
   * the names `name.zone`.
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION, UNSUPPORTED (`scope: "all"` without `levels`)
   * @example
   * await node.counter("visits").add(1);
   * console.log(`${node.counter("visits").value()} visits`);
   */
  counter(name: string, options?: ScopeOptions): Counter;
  /** Names of all known counters, in name order. */
  counters(options?: ScopeOptions): string[];
}
