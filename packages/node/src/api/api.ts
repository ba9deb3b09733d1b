/** The public API of a node, its members and its events. The package `hearsay` adds the parts of the features to it. */

import type { Evidence, MemberStateName } from "@hearsay/core";
import type { CallOptions } from "./cancellation.ts";
import type { TypedEmitter } from "./emitter-api.ts";
import type { MetricFamily, MetricsOptions } from "./metric-api.ts";
import type {
  Coordinate,
  IncomingQuery,
  NameVote,
  PoolKeys,
  QueryCall,
  QueryOptions,
  Scope,
  UserEvent,
} from "./serf-api.ts";

export type { CallOptions } from "./cancellation.ts";

/** Serf's status of a member (`MemberStatus` in serf.go). */
export type MemberStatus = "alive" | "leaving" | "left" | "failed" | "none";

/** A member as this node sees it. A snapshot: the object does not change later. */
export interface Member {
  /** Unique in the pool. */
  readonly name: string;
  /** IP address. */
  readonly address: string;
  /** Gossip port. */
  readonly port: number;
  /** Tags that the member's application has set. */
  readonly tags: Readonly<Record<string, string>>;
  /**
   * Reserved tags: `hs`, from which `capabilities` is read, and `hk`, the public key of a member with signed claims. On the wire
   * they are ordinary tags.
   */
  readonly reservedTags: Readonly<Record<string, string>>;
  /**
   * Supported extensions of Serf's protocol, a letter each: `s` replicated state, `c` counters, `a` aggregates. Other letters
   * are for Hearsay itself. Empty for members of other implementations, such as Serf agents.
   */
  readonly capabilities: string;
  /**
   * `HearsayNode.phi` of this member when this object was created. Copies of the object lack the property while phi is unknown.
   * Reading it has the effect of a call of `HearsayNode.phi`: members begin to send heartbeats.
   */
  readonly phi?: number;
  /**
   * Random, and new after each restart: see the event `member-restart`. Missing until the member has answered this node, and for
   * Serf agents.
   */
  readonly processId?: string;
  /** Status as in Serf. */
  readonly status: MemberStatus;
  /** The member has announced that its process stops. `alive()` leaves it out. */
  readonly stopping?: true;
  /** Of a failed member whose process has ended: its host refused connections. Other causes are explained by `why`. */
  readonly cause?: "connection refused";
  /** The member has failed, but another member has joined in its place, or it was a shell. */
  readonly replaced?: true;
  /** With `signedClaims`: the member has proven its present state to this node with its signature. */
  readonly proven?: true;
  /** State of the failure detector. A suspect still has the status `alive`. */
  readonly state: MemberStateName;
  /**
   * True while flap damping holds back the events of this member, because it has failed and returned too often. Otherwise the
   * property is missing.
   */
  readonly damped?: true;
  /** SWIM's incarnation number, which the member raises to refute a suspicion. */
  readonly incarnation: number;
  /** Start of the present status, as this node saw it. */
  readonly since: Date;
  /** Lowest supported version of memberlist's protocol. */
  readonly protocolMin: number;
  /** Highest supported version of memberlist's protocol. */
  readonly protocolMax: number;
  /** Version of memberlist's protocol in use. */
  readonly protocolCur: number;
  /** Lowest supported version of Serf's protocol. */
  readonly delegateMin: number;
  /** Highest supported version of Serf's protocol. */
  readonly delegateMax: number;
  /** Version of Serf's protocol in use. */
  readonly delegateCur: number;
}

/** An observation of the failure detector, with its wall-clock time. */
export type WallEvidence = Evidence & { readonly time: Date };

/** The reasons for a member's status: the result of `why`. */
export interface Explanation {
  /** The member's name. */
  readonly name: string;
  /** Undefined if the member was removed from the list but its evidence is still kept. */
  readonly member: Member | undefined;
  /** The latest observations, oldest first. */
  readonly evidence: readonly WallEvidence[];
  /** One sentence for people, such as "failed at …: direct ping 1841 had no ack within 500 ms; 3 relays asked …". */
  readonly summary: string;
}

/** Names of the events about members. `NodeEventMap` describes each. */
export type MemberEventType =
  | "member-join"
  | "member-leave"
  | "member-failed"
  | "member-update"
  | "member-reap"
  /** A suspicion began. Serf has no such event. */
  | "member-suspect"
  /** A suspicion was refuted. Serf has no such event. */
  | "member-refuted";

/** A change of a member, as `HearsayNode.events` yields it. */
export interface MemberEvent {
  /** The kind of change. */
  readonly type: MemberEventType;
  /** The member after the change. */
  readonly member: Member;
  /** When this node saw the change. */
  readonly time: Date;
}

/** Two processes claim one name, or two members advertise one address. */
export interface Conflict {
  /** The name of the member concerned. */
  readonly name: string;
  /** Whether the name is this node's. */
  readonly own: boolean;
  /** `address:port` of the member that has the name. */
  readonly held: string;
  /** `address:port` of the other process that claims the name. */
  readonly claimed: string;
  /**
   * Set for a conflict of addresses: the member `name` advertises this node's address, so packets for that member arrive here.
   * `held` and `claimed` are then both that address.
   */
  readonly about?: "address";
}

/** The events of a node that belong to no feature, with the arguments of their listeners. */
export interface BaseEventMap {
  /** A member is new, alive again or restarted. A starting member counts as joined when it has the data of the pool. */
  "member-join": [Member];
  /** A member left, or was declared left: by `forceLeave`, or because its key was revoked. */
  "member-leave": [Member];
  /** A member was declared dead. */
  "member-failed": [Member];
  /** A member changed its tags or its address. */
  "member-update": [Member];
  /** A member was removed from the list. */
  "member-reap": [Member];
  /** A suspicion began: the member may be dead, and can still refute. */
  "member-suspect": [Member];
  /** The suspicion was refuted. */
  "member-refuted": [Member];
  /** Two processes have one name, or two members one address. */
  conflict: [Conflict];
  /** No other member is alive any more. The node continues to contact members and seeds. */
  isolated: [];
  /** Another member is alive again after `isolated`. */
  reconnected: [];
  /** This node or the peer refused a push/pull. `reason` is one line for people. */
  "merge-refused": [{ readonly peer: string; readonly reason: string }];
  /**
   * Input from the network was dropped. At most one event a second for each reason; `count` is the number since the last one.
   * `stats().drops` has the totals.
   */
  dropped: [{ readonly reason: string; readonly peer: string; readonly count: number }];
  /** A user event arrived, from another member or this node. */
  "user-event": [UserEvent];
  /** A query arrived; answer it with `respond`. The node answers Serf's internal queries itself and does not emit them. */
  query: [IncomingQuery];
  /** The members' vote after a `conflict` about this node's name. */
  "name-vote": [NameVote];
  /** The node has stopped by itself. A `NodeError` with the code WORKER_FAILED or INTERNAL. */
  error: [Error];
}

/**
 * Which user events from before a join this node delivers. `false`: none. `true`: all that the members still remember.
 * `"missed"`: if the node returns to a pool that it belonged to, those that it has missed; otherwise none.
 */
export type Replay = boolean | "missed";

/** The result of `HearsayNode.join`. */
export interface JoinResult {
  /** Number of addresses that answered. */
  readonly contacted: number;
  /** One entry for each address that did not answer, and for each target that could not be resolved. */
  readonly failures: readonly { readonly address: string; readonly error: string }[];
}

/** One reason why a node is not live, is not ready, or needs attention. */
export interface HealthReason {
  /** A fixed word: `failed`, `leaving`, `unhealthy`, `joining`, `syncing`, `not-synced`, `ready-alone`, `seeds-unreached`, `unsupported-member`, `refused`, `unreachable`, `udp-unreachable`, `tcp-unreachable`, `cut-pair`, `stepped-out`, `ticket`, `messages-lost`, `job-failed`, `job-stuck`, `job-delayed`, `cache-minority`, `cache-isolated`, `cache-mixed`, `rollout-halted`, `near-limit`, `state-file`, `snapshot`, `data-refused`, `keys-behind`, `clock-behind-file`, `isolated`, `minority`, `late` or `queue`. Agents have more. */
  readonly code: string;
  /** `not-live`: only a restart helps. `not-ready`: send no requests. `warning`: needs attention, but requests may be sent. */
  readonly severity: "not-live" | "not-ready" | "warning";
  /** One line for people, with the remedy. */
  readonly message: string;
}

/** The result of `health`. */
export interface Health {
  /** False: only a restart of the process helps. Losing all other members does not make a node less live or ready. */
  readonly live: boolean;
  /** Whether requests should be sent to this process. */
  readonly ready: boolean;
  /** Why the node is not live or not ready, and warnings. */
  readonly reasons: readonly HealthReason[];
}

/** Counts since the start of the node, and present lengths of its lists and queues. */
export interface NodeStats {
  /** Known members. */
  readonly members: number;
  /** Living members. */
  readonly alive: number;
  /** Failed members. */
  readonly failed: number;
  /** Members that have left. */
  readonly left: number;
  /** Lifeguard's local health score: 0 is healthy; above it this node itself may be slow, and lengthens the timeouts of its probes. */
  readonly healthScore: number;
  /** Serf's Lamport time for membership. */
  readonly memberTime: number;
  /** Serf's Lamport time for user events. */
  readonly eventTime: number;
  /** Serf's Lamport time for queries. */
  readonly queryTime: number;
  /** Queued broadcasts of memberlist. */
  readonly memberQueue: number;
  /** Queued join and leave intents. */
  readonly intentQueue: number;
  /** Queued user events. */
  readonly eventQueue: number;
  /** Queued queries. */
  readonly queryQueue: number;
  /** Whether the node has an encryption key. */
  readonly encrypted: boolean;
  /** Number of resets of this node's network coordinate because it had become invalid. */
  readonly coordinateResets: number;
  /** UDP packets sent. */
  readonly packetsSent: number;
  /** UDP packets received. */
  readonly packetsReceived: number;
  /** Bytes sent by UDP. */
  readonly bytesSent: number;
  /** Bytes received by UDP. */
  readonly bytesReceived: number;
  /** TCP connections opened. */
  readonly streamsSent: number;
  /** TCP connections accepted. */
  readonly streamsReceived: number;
  /** Number of members that watch this process by an idle connection. Normally three, from some seconds after the start. */
  readonly watchers: number;
  /** Sent messages of replicated state, counters and aggregates, in packets and on connections. 0 without replicated state. */
  readonly statePacketsSent: number;
  /** Received messages of these kinds. */
  readonly statePacketsReceived: number;
  /** Bytes of `statePacketsSent`. */
  readonly stateBytesSent: number;
  /** Bytes of `statePacketsReceived`. */
  readonly stateBytesReceived: number;
  /** Number of dropped messages by reason. */
  readonly drops: Readonly<Record<string, number>>;
}

/** Options of `HearsayNode.userEvent`. */
export interface EventOptions extends CallOptions {
  /** Only the latest event of this name matters, so agents may skip earlier ones. Default false. */
  readonly coalesce?: boolean;
  /** The receivers: `"zone"` (the default) is this pool. With `levels` also `"region"` or `"all"`. */
  readonly scope?: Scope;
}

/** Options of `HearsayNode.alive`. */
export interface SelectOptions {
  /** Include this node. Default false. */
  readonly self?: boolean;
}

/** A node without its features. `SerfNode` describes its errors. */
export interface BaseNode<Events extends Record<keyof Events, unknown[]> = BaseEventMap>
  extends TypedEmitter<Events>,
    AsyncDisposable {
  /** This node's name, unique in the pool. */
  readonly name: string;
  /**
   * The advertised IP address. If the node is bound to a wildcard address and `advertise` is not set, it follows changes of the
   * machine's address: the node then emits `member-update` for itself.
   */
  readonly address: string;
  /** The advertised port. If port 0 was requested, the port that was chosen. */
  readonly port: number;
  /** This node's own member. */
  local(): Member;
  /**
   * All known members in name order, this node included.
   * @example
   * for (const { name, status } of node.members()) console.log(`${name} is ${status}`);
   */
  members(): Member[];
  /** The member of this name; undefined if it is unknown. */
  member(name: string): Member | undefined;
  /**
   * Members that are alive and have all of these tags, in name order. Suspects, leaving members and shells are left out, and this
   * node unless `self` is true. Members that are damped or have begun a graceful stop are returned only if no other member matches.
   * The members have no `phi`. Fast enough to be called for every request.
   * @example
   * const backends = node.alive({ role: "web" }).map(({ address }) => address);
   */
  alive(tags?: Readonly<Record<string, string>>, options?: SelectOptions): Member[];
  /**
   * Yields the result of `alive` at once, and again whenever the names, addresses or tags in it change, until `signal` aborts or the
   * node closes. Nothing is buffered: a slow reader skips to the present list.
   * @example
   * for await (const servers of node.watchAlive({ role: "web" })) console.log(servers.map(({ name }) => name));
   */
  watchAlive(tags?: Readonly<Record<string, string>>, options?: SelectOptions & CallOptions): AsyncIterable<Member[]>;
  /**
   * The member that owns `key` among those with all of these tags, by rendezvous hashing. Nodes that see the same members find
   * the same owner. It is the owner in the ring of these tags: suspects and this node are candidates, but shells and drained members
   * are not. When a member joins or leaves, only its own keys move. Undefined if there is no candidate.
   * @example
   * console.log(`${node.owner("user:42", { role: "web" })?.name} owns user:42`);
   */
  owner(key: string, tags?: Readonly<Record<string, string>>): Member | undefined;
  /**
   * Up to `count` members for replicas of `key`: the owner, then the members that own the key after the earlier ones have gone.
   */
  owners(key: string, count: number, tags?: Readonly<Record<string, string>>): Member[];
  /**
   * Explains the status of a member with the failure detector's observations. Undefined if nothing is known of the name.
   * @example
   * node.on("member-failed", ({ name }) => console.log(`${name}: ${node.why(name)?.summary}`));
   */
  why(name: string): Explanation | undefined;
  /** Counts members, packets, bytes and dropped messages. */
  stats(): NodeStats;
  /**
   * Whether the node is live and ready, for the health checks of your program. Fast enough for every request.
   * @example
   * const status = node.health().ready ? 200 : 503;
   */
  health(): Health;
  /**
   * Resolves when `health().ready` is true: the node has joined its pool, and has the shared keys and counters of a ready member.
   * It waits as long as no seed answers; a `signal` sets a limit. After a late join, it also waits for a common start, as `createNode` does.
   * @throws NodeError LEFT, CLOSED, ABORTED
   * @example
   * await node.ready({ signal: AbortSignal.timeout(30_000) });
   */
  ready(options?: CallOptions): Promise<void>;
  /** The node's metrics, as [the page on metrics](../../../../docs/production/metrics.md) lists them. `metricsText` writes them for Prometheus. */
  metrics(options?: MetricsOptions): readonly MetricFamily[];
  /**
   * Member events from this call on, until `signal` aborts or the node closes. The buffer holds 1024 events. If the reader is
   * slower, the oldest are dropped, and the next event has their number in `dropped`.
   * @example
   * for await (const { type, member } of node.events()) console.log(`${type}: ${member.name}`);
   */
  events(options?: CallOptions): AsyncIterable<MemberEvent & { readonly dropped: number }>;
  /**
   * Joins the pool by a push/pull with each of these addresses. Resolves when every address was tried; an address that
   * does not answer is an entry in `failures`, not a rejection.
   * @param targets `[name/]host[:port]` or `srv:NAME`; default port: this node's
   * @param options `replay`: user events from before the join to deliver; default false
   * @throws NodeError ABORTED, LEFT, CLOSED
   * @example
   * await node.join(["10.0.0.1:7946"]);
   */
  join(targets: readonly string[], options?: CallOptions & { readonly replay?: Replay }): Promise<JoinResult>;
  /**
   * Leaves the pool gracefully, then closes the node. Resolves when another member that stays holds all shared keys and
   * counters of this node, its user events are sent, and the pool knows of the leave; at the latest two
   * `broadcastTimeoutMs` and a second after the handover's last progress. Running request handlers end first; then the
   * sessions of Socket.IO and the counts of rate limits move, too. One warning names the work and the data that were left behind.
   * @param options `timeoutMs`: time limit of the whole leave, of which running handlers may use half or more. When it is over,
   * the node has left, and the call resolves. Default: none; running handlers and jobs then get about 6 s, or under PM2 a share of `kill_timeout`
   * @throws NodeError ABORTED (the leave continues), CLOSED, BAD_OPTION
   * @example
   * await node.leave({ timeoutMs: 5000 });
   */
  leave(options?: CallOptions & { readonly timeoutMs?: number }): Promise<void>;
  /**
   * Declares a failed member left, and with `prune` removes it from the list. Resolves when the message has spread. The message
   * is also sent if this node does not know the name, because other members may know it.
   * @throws NodeError TIMED_OUT (the message may still spread), ABORTED, LEFT, CLOSED
   */
  forceLeave(name: string, options?: CallOptions & { readonly prune?: boolean }): Promise<void>;
  /**
   * Replaces all tags of this node. Resolves when the new tags have spread.
   * @throws NodeError TAGS_TOO_LARGE, TIMED_OUT (the tags may still spread), ABORTED, LEFT, CLOSED
   * @example
   * await node.setTags({ ...node.local().tags, role: "draining" });
   */
  setTags(tags: Readonly<Record<string, string>>, options?: CallOptions): Promise<void>;
  /**
   * Sends an event to all members, this node included: they emit `user-event`. Resolves when the event is in the queue of
   * outgoing events. While the queue is full the call waits, at most 30 s. `payload` is copied.
   * @throws NodeError EVENT_TOO_LARGE (over `userEventSizeLimit`, or it fits no packet), EVENT_QUEUE_FULL, UNSUPPORTED (`"all"`
   * without `levels`, `"region"` without `levels.region`), ABORTED, LEFT, CLOSED
   * @example
   * node.on("user-event", ({ name, payload }) => console.log(`${name}: ${Buffer.from(payload)}`));
   * await node.userEvent("deploy", "v2.1.7");
   */
  userEvent(name: string, payload?: Uint8Array | string, options?: EventOptions): Promise<void>;
  /**
   * Sends a query to all members, or to those that the filters select. Returns at once. The query is sent even if the program does
   * not read the answers.
   * @throws NodeError BAD_OPTION (an unknown option, a wrong `signal`, a listener). All other errors are in `QueryCall.started`
   * @example
   * for await (const { from, payload } of node.query("load")) console.log(`${from}: ${Buffer.from(payload)}`);
   */
  query(name: string, payload?: Uint8Array | string, options?: QueryOptions): QueryCall;
  /** Lists and changes the encryption keys of all members. */
  readonly keys: PoolKeys;
  /**
   * Estimated round-trip time between two members: ms. Undefined if this node does not know the coordinate of one of them; it
   * knows its own coordinate, and the coordinates of members that it has probed.
   * @param b default: this node
   */
  rtt(a: string, b?: string): number | undefined;
  /** The last known network coordinate of a member. Default: this node's. */
  coordinate(name?: string): Coordinate | undefined;
  /**
   * Takes this node out of the pool without stopping it: while unhealthy it answers no probes and refutes no suspicions, so the
   * other members declare it failed. Default healthy.
   * @throws NodeError LEFT, CLOSED
   */
  setHealthy(healthy: boolean): void;
  /**
   * Lets the process end while the node is open, like `unref` of a server of `node:net`. The process then ends without leaving
   * the pool.
   */
  unref(): this;
  /** Reverts `unref`. `leave` calls it. */
  ref(): this;
  /**
   * Stops the node without leaving the pool: the other members will declare it failed. If a write is recent or unconfirmed, it first
   * hands its keys and counters over. Resolves when sockets and timers are closed. Can be called twice. During a `leave` it waits for the
   * leave to end. To stop at once, abort the `signal` of `createNode`.
   * `await using` calls `close` at the end of the scope: call `leave` before that to leave gracefully.
   */
  close(): Promise<void>;
}

/**
 * A logger with pino's methods, such as pino or bunyan. `console` works too. Without a logger the library logs nothing. Lines about
 * an event of the node have the event's name in `event`.
 */
export interface Logger {
  trace(fields: object, message: string): void;
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

// `warn` and `error` have no signatures in the next two types, so that an inline `Logger` still infers the types of its parameters.

/** A logger of winston 3. It receives `(message, fields)`. */
export interface WinstonLogger {
  /** The node recognises winston by this property. */
  readonly transports: object;
  /** Logs a warning. */
  readonly warn: CallableFunction;
  /** Logs an error. */
  readonly error: CallableFunction;
}

/** A `LoggerService` of NestJS, such as its `Logger`. It receives the message without the fields. */
export interface NestLogger {
  /** Logs a line of the level `info`. */
  log(message: string): unknown;
  /** Logs a warning. */
  readonly warn: CallableFunction;
  /** Logs an error. The second argument is its stack, if the line has one. */
  readonly error: CallableFunction;
  /** A logger with `info` receives pino's arguments, so it must be a `Logger`. */
  readonly info?: never;
  /** As for `info`. */
  readonly trace?: never;
}
