/**
 * The public API of replicated state: each member's own keys, and shared keys. Only members that announce support in
 * `Member.capabilities` receive any of it; Serf agents receive nothing.
 */

import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { Scope } from "@hearsay/node/api/serf-api";
import type { StateConfig } from "../protocol/config/config.ts";

/** A value that JSON can hold. As in JSON, properties of an array other than its elements are lost. */
export type JsonValue = null | boolean | number | string | readonly JsonValue[] | { readonly [key: string]: JsonValue };

/** A value that arrives as it was sent. A `Uint8Array` arrives as a `Buffer`. */
export type StateValue =
  | null
  | boolean
  | number
  | string
  | bigint
  | Date
  | Uint8Array
  | ArrayBuffer
  | ArrayBufferView
  | readonly (StateValue | undefined)[]
  | ReadonlySet<StateValue>
  | ReadonlyMap<StateValue, StateValue>
  | { readonly [key: string]: StateValue };

/**
 * `T` if a key can hold it, otherwise a type that `T` does not fit. For values typed as an interface: TypeScript does not accept
 * them as `StateValue`, because interfaces have no index signature.
 */
export type JsonShape<T> = T extends StateValue | undefined
  ? T
  : T extends (...args: never[]) => unknown
    ? never
    : T extends ReadonlyMap<infer Key, infer Item>
      ? ReadonlyMap<JsonShape<Key>, JsonShape<Item>>
      : T extends ReadonlySet<infer Item>
        ? ReadonlySet<JsonShape<Item>>
        : T extends object
          ? { readonly [K in keyof T]: JsonShape<T[K]> }
          : never;

/** Options of each change of a key or a counter. */
export interface WriteOptions extends CallOptions {
  /**
   * Resolve only when each member that serves and replicates the data has the change. Default false. Beyond the zone, and among over
   * 256 members, the call rejects with BAD_OPTION before it writes.
   */
  readonly wait?: boolean;
  /**
   * The time limit of `wait`: ms. Default 5,000. If members have not confirmed the change by then, or this node is cut off from most of
   * its pool, the call rejects with TIMED_OUT. The change has still taken effect.
   */
  readonly timeoutMs?: number;
}

/** Options of a write to a key or a counter. */
export interface SetOptions extends WriteOptions {
  /** Time to live: ms, a whole number of at least 1. The key is then deleted on every member. Default: none, also if the key had one. */
  readonly ttl?: number;
  /** Same as `ttl`, which takes precedence. */
  readonly ttlMs?: number;
}

/** Selects shared keys and counters. */
export interface ScopeOptions {
  /**
   * `"zone"`: the data of this pool. With `levels` also `"region"`: the data of its region, and `"all"`: the data of all zones.
   * Default `"zone"`.
   */
  readonly scope?: Scope;
}

/** A key with its value. */
export interface StateEntry<T = StateValue> {
  /** The key's name. */
  readonly key: string;
  /** A copy, which may be kept and changed. */
  readonly value: T;
}

/** A shared key with its value and its last write. */
export interface SharedEntry<T = StateValue> extends StateEntry<T> {
  /** Name of the member that wrote the value. */
  readonly writer: string;
  /** Time of the write, by the writer's clock. */
  readonly time: Date;
}

/** A change of a key in one member's map. A snapshot: the object does not change later. */
export interface StateChange<T = StateValue> {
  /** Name of the member whose key it is. No other member writes it. */
  readonly member: string;
  /** The key that has changed. */
  readonly key: string;
  /** The old value. Undefined if the key did not exist. */
  readonly before: T | undefined;
  /** The new value. Undefined if the key was deleted or has expired, or if its member has failed, left or restarted. */
  readonly after: T | undefined;
  /** Whether this node wrote the key. */
  readonly isLocal: boolean;
  /** When this node received the change. */
  readonly time: Date;
}

/** A change of a shared key. Writing the same value again is a change too. A snapshot: the object does not change later. */
export interface SharedChange<T = StateValue> extends Omit<StateChange<T>, "member"> {
  /** Name of the member that wrote the key. */
  readonly writer: string;
}

/** A change as `watch` yields it. */
export type Watched<Change> = Change & {
  /** Number of intermediate changes that were skipped because the buffer was full. The latest state of each key still arrives. */
  readonly dropped: number;
};

/** Options of `NodeState.watch` and `SharedState.watch`. */
export interface WatchOptions extends CallOptions {
  /** First yield the existing keys, as changes whose `before` is undefined. Default false. */
  readonly initial?: boolean;
}

/** The method `get` of the replicated maps. */
export interface ReadValue {
  /** The value of a key; undefined if this node knows none. */
  get(key: string): StateValue | undefined;
  /** `get<Load>("load")`: the value with the type that its writer stores. The type is not checked at run time. */
  get<T>(key: string): T | undefined;
  // The first signature again, because `ReturnType` and inference use the last one.
  get(key: string): StateValue | undefined;
}

/** The method `set` of the replicated maps. */
export interface WriteValue {
  /** For values typed as an interface. Properties that are undefined are left out, as in JSON. */
  set<T extends object>(key: string, value: T & JsonShape<T>, options?: SetOptions): Promise<void>;
  /**
   * Writes a key. Resolves when the value is stored here and on its way to the other members. The value is copied. With
   * `state.flow` a write may first wait for its turn: without `wait` the call resolves before that, and the value can be read after it.
   */
  set(key: string, value: StateValue, options?: SetOptions): Promise<void>;
}

/** One member's own keys, as far as they have arrived here. */
export interface MemberState extends ReadValue {
  /**
   * Keys and values in order of keys. `T` is not checked at run time.
   * @param prefix only keys that begin with it; default: all
   */
  entries<T = StateValue>(prefix?: string): StateEntry<T>[];
  /**
   * As `entries` at the time of the first read, but decodes each value only when it is read. For large maps.
   * @param after only keys that sort after it
   */
  scan(prefix?: string, after?: string): IterableIterator<StateEntry>;
  /** Number of keys. */
  count(): number;
}

/**
 * The map of keys that this member alone writes and all members read, such as its load or schema version. A restarted member
 * begins without keys, and the other members then delete its earlier ones. While a member is failed or has left, reads omit its keys,
 * and watches report them as deleted. The keys come back if the same process returns.
 *
 * Writes reject with NodeError BAD_KEY_NAME (not 1 to 255 bytes of well-formed text), VALUE_TOO_LARGE (over
 * `state.maxValueBytes` as stored), BAD_VALUE (JSON cannot hold it), TOO_MANY_KEYS, BAD_OPTION (`ttl`), UNSUPPORTED (`state:
 * false`, or Serf protocol below 3), LEFT, CLOSED or ABORTED. A rejected write has changed nothing, with two exceptions. With `wait`,
 * TIMED_OUT follows the write, and ABORTED, LEFT or CLOSED may. With `isolate`, ABORTED or CLOSED may follow the write.
 */
export interface NodeState extends MemberState, WriteValue {
  /** Deletes a key. Resolves to whether it existed. */
  delete(key: string, options?: WriteOptions): Promise<boolean>;
  /** The keys of another member, or of this node by its name. Empty if the member is unknown, is failed or has left. */
  of(member: string): MemberState;
  /** Names of the members that have keys, in name order. Omits members that are failed or have left. */
  members(): string[];
  /**
   * Changes of all members' keys from this call on, until `signal` aborts or the node closes. The buffer holds 1024 changes and
   * 4 MiB of values. Beyond that, the older changes of each key are merged into one, and `dropped` counts the skipped ones. With
   * `isolate`, several changes of a key in quick succession can arrive as one. `T` is not checked at run time.
   * @param prefix only keys that begin with it; default: all
   */
  watch<T = StateValue>(prefix?: string, options?: WatchOptions): AsyncIterable<Watched<StateChange<T>>>;
}

/**
 * The map of keys that every member may write. The last write wins, by a hybrid logical clock, then by the writer's name.
 * Until `ready()` resolves, the pool's keys may be missing here.
 * With `stateFile`, a write or deletion resolves when it survives the end of this process. If it rejects with STATE_FILE, it has taken effect, but is not saved.
 * Other errors are as for `NodeState`. Writes also reject with TOO_MANY_KEYS when the tombstones reach the limit of keys.
 *
 * With `levels`, all zones share a further map (`scope: "all"`), and the zones of each region share another
 * (`scope: "region"`). In these maps, a writer is named `name.zone`. Both scopes give UNSUPPORTED without `levels`,
 * and `"region"` also does if this node has no region. `ready()` also waits for these maps.
 */
export interface SharedState extends ReadValue, WriteValue {
  /** The value of a shared key; undefined if this node knows none. */
  get(key: string, options?: ScopeOptions): StateValue | undefined;
  get<T>(key: string, options?: ScopeOptions): T | undefined;
  // The last signature is also for `keys.map(node.shared.get)`.
  get(key: string): StateValue | undefined;
  set<T extends object>(key: string, value: T & JsonShape<T>, options?: SetOptions & ScopeOptions): Promise<void>;
  /** Writes a shared key, as `WriteValue.set`. */
  set(key: string, value: StateValue, options?: SetOptions & ScopeOptions): Promise<void>;
  /** As `MemberState.entries`. */
  entries<T = StateValue>(prefix?: string, options?: ScopeOptions): SharedEntry<T>[];
  // For `prefixes.flatMap(node.shared.entries)`, which passes an index. With the same type parameter as `NodeState.entries`, the
  // method can also be called on `NodeState | SharedState`.
  entries<T = StateValue>(prefix?: string): SharedEntry<T>[];
  /** As `MemberState.scan`. */
  scan(prefix?: string, after?: string, options?: ScopeOptions): IterableIterator<SharedEntry>;
  /** Number of keys. */
  count(options?: ScopeOptions): number;
  /**
   * Deletes a key on all members. An earlier write that has not arrived yet is deleted when it reaches this node. Resolves to whether this
   * node had the key.
   */
  delete(key: string, options?: WriteOptions & ScopeOptions): Promise<boolean>;
  /** As `NodeState.watch`. */
  watch<T = StateValue>(
    prefix?: string,
    options?: WatchOptions & ScopeOptions,
  ): AsyncIterable<Watched<SharedChange<T>>>;
}

/** The functions of a node for keys. */
export interface KeysApi {
  /**
   * This node's own keys, and the other members' keys.
   * @example
   * await node.state.set("load", 0.3);
   * const otherLoad = node.state.of("web-2").get("load");
   */
  readonly state: NodeState;
  /**
   * Keys that every member may write. A node that has reached no seed lacks the pool's keys until `ready()` resolves.
   * @example
   * await node.shared.set("search-enabled", true);
   * const isEnabled = node.shared.get("search-enabled");
   */
  readonly shared: SharedState;
  /**
   * Writes the shared keys and the counters to `stateFile` now, so that they survive a power cut. Without this call they survive one after
   * `stateSaveIntervalMs`, and when the node has closed.
   * @throws NodeError STATE_FILE, BAD_OPTION (no `stateFile`), UNSUPPORTED, LEFT, CLOSED, ABORTED
   */
  saveState(options?: CallOptions): Promise<void>;
}

/** Options of `createNode` for keys. */
export interface KeysOptions {
  /**
   * Replicated keys, counters, aggregates and heartbeats. Default true; costs nothing until a member uses them, except 18 of the
   * 512 bytes for tags. `false` switches all of them off. An object replaces single settings. Needs Serf
   * protocol 3 or later.
   */
  readonly state?: boolean | Partial<StateConfig>;
  /**
   * File that keeps shared keys and counters across restarts. Created if missing, in a folder that exists. Further files, whose
   * names begin with this one, log the latest changes. Each node needs its own file, except in a reload: the node that
   * started last keeps the file until it ends, and logs the writes of the other if both are in one pool. Default: none.
   */
  readonly stateFile?: string;
  /**
   * Time between two syncs of changed data in `stateFile` and its logs: ms, at least 100. Default 10,000. Lower: a power cut loses fewer
   * changes, and the disk is written more often.
   */
  readonly stateSaveIntervalMs?: number;
}

/** Events of a node about keys. */
export interface StateEvents {
  /** A key in one member's own map changed. */
  "state-change": [StateChange];
  /** A shared key changed. */
  "shared-change": [SharedChange];
}
