/**
 * The public API of Serf's functions beyond membership: user events, queries, encryption keys and network coordinates. Part of
 * `BaseNode` in `api.ts`.
 */

import type { KeyResult } from "@hearsay/mesh/model/key-result";
import type { CallOptions } from "./cancellation.ts";

export type { DeviceKeyCount, KeyResult, KeyResultOfZone } from "@hearsay/mesh/model/key-result";

/** Receivers: the members of this pool, of all zones in its region, or of all zones. */
export type Scope = "zone" | "region" | "all";

/**
 * A user event that arrived at this node. The node emits each event once, including the events that it sent itself.
 * Events are emitted in arrival order, which can differ from `lTime` order.
 */
export interface UserEvent {
  /** The event's name. */
  readonly name: string;
  /** Empty if the event has none. The bytes may be kept and changed. */
  readonly payload: Uint8Array;
  /** Lamport time of the event. */
  readonly lTime: number;
  /**
   * Only the latest event of this name matters. Also false for events that arrived by a push/pull, which does not carry the
   * flag.
   */
  readonly coalesce: boolean;
  /** Zone of the sender. Only of events that were sent to all zones. */
  readonly zone?: string;
}

/** A query that this node received. If the sender requested an acknowledgement, the node has already sent it. */
export interface IncomingQuery {
  /** The query's name. */
  readonly name: string;
  /** Empty if the query has none. The bytes may be kept and changed. */
  readonly payload: Uint8Array;
  /** Lamport time of the query. */
  readonly lTime: number;
  /** Random number, 32 bits. `id` and `lTime` together identify the query. */
  readonly id: number;
  /** Name of the member that sent the query. */
  readonly from: string;
  /** Answers after this time are ignored. */
  readonly deadline: Date;
  /**
   * Sends the answer; possible once. Resolves when the answer is sent; it may still be lost on its way.
   * @throws NodeError RESPONSE_TOO_LARGE (the query can still be answered), ALREADY_ANSWERED, TOO_LATE, LEFT, CLOSED
   */
  respond(payload: Uint8Array | string): Promise<void>;
}

/** Options of `HearsayNode.query`. */
export interface QueryOptions extends CallOptions {
  /** Send the query only to members with these names; at least one name. Default: all members. */
  readonly filterNodes?: readonly string[];
  /**
   * Send the query only to members whose tags match: tag to RE2 pattern. The pattern may match a part of the value, as in Serf:
   * write `^web$` for the whole. Default: all members.
   */
  readonly filterTags?: Readonly<Record<string, string>>;
  /** Send the query even if a pattern is not valid RE2. No member matches such a pattern. Default false: BAD_OPTION. */
  readonly uncheckedPatterns?: boolean;
  /** Request an acknowledgement from each member, which it sends with or without a `query` listener. Default true. */
  readonly acks?: boolean;
  /**
   * Number of other members that also forward each answer: 0 to 255. Default 0. Higher: fewer answers are lost, at the cost of more
   * packets.
   */
  readonly relayFactor?: number;
  /**
   * Time until the deadline: ms, at most a day. Higher: slow members can still answer. Lower: the query ends sooner.
   *
   * Default, also for 0: gossip interval × 16 × ⌈log₁₀(living members + 1)⌉, as in Serf. With the `lan` profile that is 3.2 s
   * for up to nine members.
   */
  readonly timeout?: number;
  /** Same as `timeout`, which takes precedence. */
  readonly timeoutMs?: number;
  /**
   * End the query as soon as every living member that it addresses has answered, or acknowledged it in the case of
   * `_serf_ping`. Serf always waits for the deadline. Has no effect with `filterTags`, because only the members know whether
   * they match, nor with a scope other than `"zone"`. Default false.
   */
  readonly endEarly?: boolean;
  /**
   * `"zone"`, the members of this pool; with `levels` also `"region"`, the members of its region, and `"all"`, the members of all zones.
   * Default `"zone"`. Answers from other zones come from `name.zone`. Their members send no acknowledgements, and `filterNodes` is not
   * allowed.
   */
  readonly scope?: Scope;
}

/** A member's answer to a query. */
export interface QueryAnswer {
  /** Name of the member that answered. */
  readonly from: string;
  /** The answer's bytes. */
  readonly payload: Uint8Array;
}

/** An acknowledgement or an answer, as `QueryCall.records` yields it. */
export type QueryRecord =
  | { readonly type: "ack"; readonly from: string }
  | ({ readonly type: "response" } & QueryAnswer);

/**
 * A query that this node has sent. Iterate it for the answers, or iterate `records()` for acknowledgements and answers. Consume
 * either iterator, not both, and only once: a second attempt throws BAD_OPTION.
 *
 * Both iterators end at the deadline, after `close`, and when the reader leaves the loop. Records that arrive while nothing
 * reads are kept, also after the end; each member has at most one acknowledgement and one answer. Reading rejects with ABORTED
 * as soon as the signal fires. If the node stops, reading first yields the records that have arrived, then rejects with CLOSED,
 * LEFT or WORKER_FAILED.
 */
export interface QueryCall extends AsyncIterable<QueryAnswer>, Disposable {
  /**
   * Resolves when the query is sent. A program need not handle its rejection, because iterating rejects with the same error.
   * @throws NodeError BAD_OPTION, QUERY_TOO_LARGE, TOO_MANY_QUERIES, UNSUPPORTED (Serf protocol below 4), LEFT, CLOSED, ABORTED
   */
  readonly started: Promise<{ readonly lTime: number; readonly id: number; readonly deadline: Date }>;
  /** Names of the members that have acknowledged the query so far. */
  readonly acks: ReadonlySet<string>;
  /** Acknowledgements and answers in the order of arrival. */
  records(): AsyncIterable<QueryRecord>;
  /** Ends the query. Later answers are dropped. */
  close(): void;
}

/** Options of the methods of `PoolKeys`. */
export interface KeyOptions extends CallOptions {
  /**
   * `"zone"`, the members of this pool, or with `levels` also `"all"`, the members of all zones. Default `"zone"`.
   *
   * With `"all"`, a change begins only if all members of all zones answer, and then goes from zone to zone until one fails. `use` needs
   * that all of them have the key, and `remove` that none encrypts with it.
   */
  readonly scope?: "zone" | "all";
}

/** Options of `PoolKeys.remove`. */
export interface KeyRemovalOptions extends KeyOptions {
  /** Removes the key although devices or other zones may need it, for example after a theft. Default false. */
  readonly force?: boolean;
}

/**
 * Lists and changes the encryption keys of all members of a running pool: `install` the new key, `use` it, `remove` the old
 * one, and check the result of each step.
 *
 * Keys are bytes or base64. Each member checks the length of a key itself. Operations of one node run one after another, `list`
 * included. Each operation resolves when all members have answered, at the latest at the deadline of a query. A member with a
 * `keyringFile` writes the file before it answers; if that fails, the member reports a failure but uses the changed keys.
 * A member that was started without a key reports a failure for each operation.
 *
 * All methods reject with NodeError BAD_KEY (not base64), QUERY_TOO_LARGE (too long for a key), UNSUPPORTED (Serf protocol
 * below 4), TOO_MANY_QUERIES, LEFT, CLOSED or ABORTED (an operation that has begun continues); with the scope `"all"` also UNSUPPORTED
 * (the node has no `levels`, or is not encrypted) and ZONES_NOT_READY (nothing was changed).
 */
export interface PoolKeys {
  /** Adds a key with which all members can decrypt. */
  install(key: Uint8Array | string, options?: KeyOptions): Promise<KeyResult>;
  /**
   * Makes an installed key the primary key, with which members encrypt. Within a zone, a node that has the key first repeats `install`.
   * If a member refuses that, no member switches.
   */
  use(key: Uint8Array | string, options?: KeyOptions): Promise<KeyResult>;
  /**
   * Removes a key that is not the primary key. Members then refuse messages encrypted with it.
   * @throws NodeError KEY_IN_USE (devices or another zone may need the key; nothing was changed)
   */
  remove(key: Uint8Array | string, options?: KeyRemovalOptions): Promise<KeyResult>;
  /** Counts the members that have each key. */
  list(options?: KeyOptions): Promise<KeyResult>;
}

/**
 * A member's network coordinate: Vivaldi with heights, as in Serf (`coordinate.Coordinate`). All values are in seconds but
 * `error`, which has no unit.
 */
export interface Coordinate {
  /** Position in eight dimensions. */
  readonly vec: readonly number[];
  /** Estimated relative error of the coordinate. */
  readonly error: number;
  /** Correction that is added to each distance. */
  readonly adjustment: number;
  /** Delay of the member's access link. */
  readonly height: number;
}

/**
 * Result of the vote that a node holds when another process claims its name: the node asks the members at which address they
 * know the name, as Serf does.
 */
export interface NameVote {
  /** Number of members that answered. Without an answer nothing is decided, and `keep` is true. */
  readonly responses: number;
  /** Number of those that know the name at this node's address. */
  readonly matching: number;
  /** Whether a majority knows the name at this node's address. If not, stop this node, as the agents of Serf and Hearsay do. */
  readonly keep: boolean;
}
