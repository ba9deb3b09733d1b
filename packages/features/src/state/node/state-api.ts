/**
 * The public API of replicated state: each member's own keys, shared keys, counters and aggregates. Part of `HearsayNode` in
 * `api.ts`. Only members that announce support in `Member.capabilities` receive any of it; Serf agents receive nothing.
 */

import type { CallOptions } from "@hearsay/node/cancellation";
import type { Scope } from "../../levels/node/levels-api.ts";

/** A value that JSON can hold. As in JSON, -0 is read as 0, and properties of an array other than its elements are lost. */
export type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** Bytes, or a value that JSON can hold. Bytes are read as bytes. */
export type StateValue = Uint8Array | JsonValue;

/**
 * `T` if JSON can hold it, otherwise a type that `T` does not fit. For values typed as an interface: TypeScript does not accept
 * them as `JsonValue`, because interfaces have no index signature.
 */
export type JsonShape<T> = T extends JsonValue | undefined
  ? T
  : T extends (...args: never[]) => unknown
    ? never
    : T extends object
      ? { readonly [K in keyof T]: JsonShape<T[K]> }
      : never;

export interface SetOptions extends CallOptions {
  /** Time to live: ms, a whole number of at least 1. The key is then deleted on every member. Default: none. */
  readonly ttl?: number;
  /** Same as `ttl`, which takes precedence. */
  readonly ttlMs?: number;
}

/** Selects shared keys and counters. */
export interface ScopeOptions {
  /**
   * `"zone"`: those of this pool. With `levels` also `"region"`: those of all zones in this node's region, and `"all"`: those of all zones.
   * Default `"zone"`.
   */
  readonly scope?: Scope;
}

export interface StateEntry {
  readonly key: string;
  /** A copy, which may be kept and changed. */
  readonly value: StateValue;
}

export interface SharedEntry extends StateEntry {
  /** Name of the member that wrote the value. */
  readonly writer: string;
  /** Time of the write, by the writer's clock. */
  readonly time: Date;
}

/** A change of a key in one member's map. A snapshot: the object does not change later. */
export interface StateChange {
  /** Name of the member whose key it is. No other member writes it. */
  readonly member: string;
  readonly key: string;
  /** The old value. Undefined if the key did not exist. */
  readonly before: StateValue | undefined;
  /** The new value. Undefined if the key was deleted or has expired, or if the member was forgotten. */
  readonly after: StateValue | undefined;
  /** Whether this node wrote the key. */
  readonly isLocal: boolean;
  /** When this node received the change. */
  readonly time: Date;
}

/** A change of a shared key. Writing the same value again is a change too. A snapshot: the object does not change later. */
export interface SharedChange extends Omit<StateChange, "member"> {
  /** Name of the member that wrote the key. */
  readonly writer: string;
}

/** A change as `watch` yields it. */
export type Watched<Change> = Change & {
  /** Number of changes lost before this one, because the reader was too slow. If it is above 0, read the whole map again. */
  readonly dropped: number;
};

export interface WatchOptions extends CallOptions {
  /** First yield the existing keys, as changes whose `before` is undefined. Default false. */
  readonly initial?: boolean;
}

export interface ReadValue {
  /** The value of a key; undefined if this node knows none. */
  get(key: string): StateValue | undefined;
  /** `get<Load>("load")`: the value with the type that its writer stores. The type is not checked at run time. */
  get<T>(key: string): T | undefined;
  // The first signature again, because `ReturnType` and inference use the last one.
  get(key: string): StateValue | undefined;
}

export interface WriteValue {
  /** For values typed as an interface. Properties that are undefined are left out, as in JSON. */
  set<T extends object>(key: string, value: T & JsonShape<T>, options?: SetOptions): Promise<void>;
  /**
   * Writes a key. Resolves when the value is stored here and on its way to the other members. The value is copied. With
   * `state.flow` a write may first wait for its turn: the call resolves before that, and the value can be read after it.
   */
  set(key: string, value: StateValue, options?: SetOptions): Promise<void>;
}

/** One member's own keys, as far as they have arrived here. */
export interface MemberState extends ReadValue {
  /**
   * Keys and values in order of keys.
   * @param prefix only keys that begin with it; default: all
   */
  entries(prefix?: string): StateEntry[];
  /**
   * As `entries` at the time of the first read, but decodes each value only when it is read. For large maps.
   * @param after only keys that sort after it
   */
  scan(prefix?: string, after?: string): IterableIterator<StateEntry>;
  /** Number of keys. */
  count(): number;
}

/**
 * The map of keys that this member alone writes and all members read, such as its load or schema version. The keys live as long
 * as the process: one that starts again begins without keys, and the other members then delete the earlier ones.
 *
 * Writes reject with NodeError BAD_KEY_NAME (not 1 to 255 bytes of well-formed text), VALUE_TOO_LARGE (over
 * `state.maxValueBytes` as stored), BAD_VALUE (JSON cannot hold it), TOO_MANY_KEYS, BAD_OPTION (`ttl`), UNSUPPORTED (`state:
 * false`, or Serf protocol below 3), LEFT, CLOSED or ABORTED. A rejected write has changed nothing, with one exception: if a
 * node with `isolate` rejects with ABORTED or CLOSED, the write may have been carried out.
 */
export interface NodeState extends MemberState, WriteValue {
  /** Deletes a key. Resolves to whether it existed. */
  delete(key: string, options?: CallOptions): Promise<boolean>;
  /** The keys of another member, or of this node by its name. Empty if the member is unknown. */
  of(member: string): MemberState;
  /** Names of the members that have keys, in name order. Failed members are included until they are forgotten. */
  members(): string[];
  /**
   * Changes of all members' keys from this call on, until `signal` aborts or the node closes. The buffer holds 1024 changes and
   * 4 MiB of values. If the reader is slower, the oldest are dropped, and the next change has their number in `dropped`. With
   * `isolate`, several changes of a key in quick succession can arrive as one.
   * @param prefix only keys that begin with it; default: all
   */
  watch(prefix?: string, options?: WatchOptions): AsyncIterable<Watched<StateChange>>;
}

/**
 * The map of keys that every member may write. The last write wins, by a hybrid logical clock, then by the writer's name.
 * Errors are as for `NodeState`. TOO_MANY_KEYS also comes when as many deletions are remembered as there may be keys.
 *
 * With `levels` there are further maps, to which the members of all zones write (`scope: "all"`), or those of the zones in a region
 * (`"region"`). The writers have the names `name.zone` there. Without `levels`, or without a region, these scopes give UNSUPPORTED.
 */
export interface SharedState extends ReadValue, WriteValue {
  get(key: string, options?: ScopeOptions): StateValue | undefined;
  get<T>(key: string, options?: ScopeOptions): T | undefined;
  // The last signature is also for `keys.map(node.shared.get)`.
  get(key: string): StateValue | undefined;
  set<T extends object>(key: string, value: T & JsonShape<T>, options?: SetOptions & ScopeOptions): Promise<void>;
  set(key: string, value: StateValue, options?: SetOptions & ScopeOptions): Promise<void>;
  /** As `MemberState.entries`. */
  entries(prefix?: string, options?: ScopeOptions): SharedEntry[];
  entries(prefix?: string): SharedEntry[];
  /** As `MemberState.scan`. */
  scan(prefix?: string, after?: string, options?: ScopeOptions): IterableIterator<SharedEntry>;
  /** Number of keys. */
  count(options?: ScopeOptions): number;
  /** Deletes a key. Resolves to whether it existed. */
  delete(key: string, options?: CallOptions & ScopeOptions): Promise<boolean>;
  /** As `NodeState.watch`. */
  watch(prefix?: string, options?: WatchOptions & ScopeOptions): AsyncIterable<Watched<SharedChange>>;
}

/**
 * A number to which all members can add at the same time without coordination (a CRDT). Its value is exact once all additions
 * have arrived. Restarts and failures lose no addition that has reached a `stateFile` or another member.
 */
export interface Counter {
  readonly name: string;
  /**
   * Adds a whole number, -(2^53 - 1) to 2^53 - 1; default 1. `value` includes it at once, with `isolate` when the call
   * resolves. Resolves when the addition survives the end of this process: with `stateFile` when it is written there, otherwise
   * at once. An addition that was under way when the process died may count or not.
   * @param options `ttl`: the counter ends on all members this long after its first `add`: ms. Use it for counters for each
   * minute or user. For an existing counter it has no effect. Members whose clocks differ end the counter at different moments.
   * @throws NodeError BAD_OPTION (amount, ttl), OLD_MEMBER (`ttl`: see `delete`), COUNTER_OVERFLOW (the additions of this
   * process would exceed 2^53 - 1), TOO_MANY_COUNTERS, STATE_FILE (the addition counts but could not be written), UNSUPPORTED,
   * LEFT, CLOSED, ABORTED
   */
  add(amount?: number, options?: SetOptions): Promise<void>;
  /**
   * Deletes the counter on all members, with what they add before they learn of the deletion. The next `add` begins at 0.
   * Resolves to whether the counter existed. A member that returns after more than seven days brings the counter back.
   * @throws NodeError OLD_MEMBER (a living member has an earlier version and would continue to count), TOO_MANY_KEYS (a
   * deletion takes one shared key for seven days), UNSUPPORTED, LEFT, CLOSED, ABORTED
   */
  delete(options?: CallOptions): Promise<boolean>;
  /** Sum of all additions that have arrived here. */
  value(): bigint;
  /**
   * Sum of the additions of one member in all its processes, as far as they have arrived here. Processes that ended long ago
   * are compacted: their additions then count in `value` only.
   * @param member default: this node
   */
  contribution(member?: string): bigint;
}

/** Settings of an aggregate. All members that take part need the same values, except for `signal`. */
export interface AggregateOptions {
  /**
   * Time between two exchanges with other members: ms, 1 to 3,600,000. Default 1000. Lower: newer results, for more packets.
   */
  readonly roundMs?: number;
  /**
   * Rounds in an epoch, after which all members start again with their present values: 10 to 1000. Default 50. Lower: newer
   * results with a larger error.
   */
  readonly epochRounds?: number;
  /**
   * Smallest possible value, such as 0 for a share. Values outside `least` and `greatest` are ignored, those of this node and
   * of others, so that one wrong member has a limited effect on the mean. Default: no limit.
   */
  readonly least?: number;
  /** Largest possible value, such as 1 for a share. Default: no limit. */
  readonly greatest?: number;
  /**
   * `"zone"`: over the members of this pool. With `levels` also `"region"`, over those of all zones in its region, and `"all"`, over
   * those of all zones. The estimate is then some seconds older, and has no quantiles. Default `"zone"`.
   */
  readonly scope?: Scope;
  /** Closes the aggregate. */
  readonly signal?: AbortSignal;
}

/** The present estimate of an aggregate. A snapshot of plain data. */
export interface AggregateReading {
  /** Time since the members took the values of this estimate: ms. */
  readonly age: number;
  /** Number of the epoch that gave this estimate. */
  readonly epoch: number;
  /** Number of members that had a value. */
  readonly count: number;
  readonly sum: number;
  readonly mean: number;
  readonly min: number;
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
  readonly name: string;
  /** The latest estimate; undefined before the first result. After `close` it stays the same. */
  read(): AggregateReading | undefined;
  /** Ends this node's part. */
  close(): void;
}

/**
 * The functions of a node with replicated state. Without it, because of `state: false` or a Serf protocol below 3, they throw
 * or reject with UNSUPPORTED.
 */
export interface StateApi {
  /** This node's own keys, and those of the other members. */
  readonly state: NodeState;
  /** Keys that every member may write. */
  readonly shared: SharedState;
  /**
   * The counter of this name: 1 to 128 bytes. The first `add` creates it. With `scope: "all"` the members of all zones add to it, under
   * the names `name.zone`.
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION, UNSUPPORTED (`scope: "all"` without `levels`)
   */
  counter(name: string, options?: ScopeOptions): Counter;
  /** Names of all known counters, in name order. */
  counters(options?: ScopeOptions): string[];
  /**
   * Takes part in the aggregate of this name (1 to 64 bytes) from its next epoch on.
   * @param source Returns this node's value. Called at the start of each epoch, with `isolate` once a round. If the result is
   * no finite number, this node is not counted. Methods that only read are allowed in it; others throw REENTRANT, except with
   * `isolate`. An exception surfaces as an uncaught exception.
   * @throws NodeError BAD_KEY_NAME, BAD_OPTION, ALREADY_OPEN, TOO_MANY_AGGREGATES, CLOSED, LEFT, ABORTED
   */
  aggregate(name: string, source: () => number | undefined, options?: AggregateOptions): Aggregate;
  /** Names of the aggregates that this node takes part in, in name order. */
  aggregates(): string[];
  /**
   * Phi accrual suspicion level of a member: 0 and up, by the model in `options.phi`. It grows with the time since the member's
   * last heartbeat, and is 0 for this node. The first call makes all members send heartbeats. Undefined until a heartbeat of
   * the member has arrived, and always for members without heartbeats, such as Serf agents.
   */
  phi(member: string): number | undefined;
  /**
   * Writes the shared keys and the counters to `stateFile` now. Without this call the node writes them every
   * `stateSaveIntervalMs` and when it closes.
   * @throws NodeError STATE_FILE, BAD_OPTION (no `stateFile`), UNSUPPORTED, LEFT, CLOSED, ABORTED
   */
  saveState(options?: CallOptions): Promise<void>;
}

/** Options of `createNode` for replicated state. */
export interface StateNodeOptions {
  /**
   * Replicated keys, counters, aggregates and heartbeats. Default true; costs nothing until a member uses them, except 8 of the
   * 512 bytes for tags. `false` switches all of them off. An object replaces single settings of `stateDefaults`. Needs Serf
   * protocol 3 or later.
   */
  readonly state?: boolean | Partial<import("../protocol/config.ts").StateConfig>;
  /**
   * File that keeps shared keys and counters across restarts. Created if missing, in a folder that exists. A second file, with
   * `.log` appended to the name, holds the latest additions of this process. Each node needs its own file: if two nodes have
   * the same, the one that started last keeps it, and writes of the other fail. Default: none.
   */
  readonly stateFile?: string;
  /**
   * Time between two writes of changed shared keys to `stateFile`: ms, at least 100. Default 10,000. Lower: a crash loses fewer
   * writes, and the disk is written more often.
   */
  readonly stateSaveIntervalMs?: number;
  /**
   * Failure detector: `swim` suspects a member after a failed probe, `phi` when its heartbeats stay away for too long (phi
   * accrual). Members without heartbeats are always probed. A suspected member can refute in both cases. With `cut`, ten members
   * observe each other member, and nearly all of them have to miss it; for pools in which all members use it. Default `swim`.
   */
  readonly detector?: "swim" | "phi" | "cut";
  /**
   * Time from the moment at which a member's host refuses connections until the member is declared dead: ms, at most 60,000.
   * Default 250. Lower: the crash of a process is known sooner, and a member in a slow network has less time to answer. 0: off,
   * and a crash is found by failed probes, within seconds.
   */
  readonly crashGraceMs?: number;
  /**
   * How many messages of [channels](../../../docs/channels.md) are kept for members that have missed some. Replaces single settings:
   * `maxMessages` (1,024) and `maxBytes` (4 MiB, also the largest message) of each sender, `maxAgeMs` (600,000), and
   * `maxTotalBytes` (64 MiB) of all channels of this node. Higher: members can be away for longer, for more memory.
   */
  readonly channels?: Partial<import("../../channels/protocol/channels.ts").ChannelSettings>;
  /** Replaces single settings of `phiDefaults`, for `StateApi.phi` and the detector `phi`. */
  readonly phi?: Partial<import("../../detectors/protocol/phi/phi-config.ts").PhiSettings>;
}
