/** The public options of a node, without the options of its features. */

import type { SwimConfig } from "@hearsay/core";
import type { Logger, NestLogger, WinstonLogger } from "./api.ts";

/** Options that `createNode` and `createMemberlist` share. */
export interface PoolOptions {
  /** Name of this node, unique in the pool: 1 to 255 bytes of UTF-8. Default: the host's name; with a range in `bind`, `host:port`. */
  readonly name?: string;
  /**
   * Address of the UDP and the TCP socket: `host:port`, `host` or `:port`, with IPv6 addresses in brackets. Default
   * `0.0.0.0:7946`, which needs a key. `[::]` accepts IPv4 and IPv6. Port 0 picks a port that is free for UDP and TCP. A range such as
   * `:7946-7961` takes its first free port, for several processes on a host.
   */
  readonly bind?: string;
  /**
   * Address that other members dial: `host[:port]`. Set it behind address translation (NAT, container ports). Default: the bind
   * address; for a wildcard the first private IPv4 address of this machine.
   */
  readonly advertise?: string;
  /**
   * Addresses of some members, through which the node finds the pool: `host[:port]`, `host:port-port` or
   * `srv:_service._proto.domain`. For each attempt, names are looked up again and a function is called again. Default: none.
   */
  readonly seeds?: readonly string[] | (() => readonly string[] | Promise<readonly string[]>);
  /**
   * True: do not contact the seeds at the start, but only after the node has lost all other members. For programs that call
   * `join` themselves. Default false.
   */
  readonly lazySeeds?: boolean;
  /**
   * Set of timings, from memberlist: `lan` for one data centre, `wan` for slow links, `local` for one machine. All members need
   * the same profile. Default `lan`.
   */
  readonly profile?: "lan" | "wan" | "local";
  /** Replaces single settings of the profile. */
  readonly config?: Partial<SwimConfig>;
  /**
   * AES keys of 16, 24 or 32 bytes, as bytes or base64. The first key encrypts, all keys decrypt. Without a key, the node
   * needs a loopback address in `bind`, and admits only the processes of its account.
   */
  readonly keys?: readonly (Uint8Array | string)[];
  /**
   * True: without a key, send everything unencrypted on any address, and admit every process that can reach the port, as Serf
   * does. For a pool that has members without a key. Default false.
   */
  readonly insecure?: boolean;
  /**
   * With keys, `false` also accepts unencrypted messages: only while encryption is introduced in a running pool. Default true.
   */
  readonly verifyIncoming?: boolean;
  /**
   * With keys, `false` encrypts only messages to members that encrypt theirs: only while encryption is introduced in a running
   * pool. Default true.
   */
  readonly verifyOutgoing?: boolean;
  /**
   * Separates pools on one network: members with another label are ignored. At most 255 bytes, sent in plain text. Default:
   * none.
   */
  readonly label?: string;
  /**
   * Ranges of IP addresses in CIDR notation, such as `10.0.0.0/8`. Packets, streams and members from other addresses are refused.
   * Default: all addresses are allowed.
   */
  readonly cidrsAllowed?: readonly string[];
  /** Compress streams and large packets (LZW) where that makes them smaller. Costs CPU time. Default true. */
  readonly compression?: boolean;
  /** `console`, or a logger of pino, bunyan, winston or NestJS. Default: no logging. */
  readonly logger?: Logger | WinstonLogger | NestLogger;
  /**
   * If it fires during the start, the start rejects with ABORTED. If it fires later, the node closes at once, without a graceful leave.
   */
  readonly signal?: AbortSignal;
}

/** The options of `createNode` that belong to no feature. */
export interface BaseOptions extends PoolOptions {
  /** Short texts about this node that every member sees; at most 512 bytes encoded, 496 with `state`. Default: none. */
  readonly tags?: Readonly<Record<string, string>>;
  /**
   * Run the protocol and the sockets in a worker thread, so that a blocked main thread does not make the pool suspect this
   * node, nor make this node suspect others. The thread needs more memory and a longer start. Default false.
   */
  readonly isolate?: boolean;
  /**
   * Version of the Serf protocol to speak: 2 to 5. Default 5. Lower it only for a pool of old Serf agents: below 4 there are no
   * queries; below 3 there is no replicated state, and only the tag `role` reaches other members.
   */
  readonly protocol?: number;
  /**
   * Longest duration of `forceLeave`, `setTags` and each of the two broadcasts of `leave`: ms. Default 5000. Higher values allow for
   * slow networks, and lower values report TIMED_OUT sooner.
   */
  readonly broadcastTimeoutMs?: number;
  /**
   * How long the member list keeps members that left: ms. Default 24 h. Higher values lengthen the list in pools whose members change
   * often. For failed members see `config.reconnectTimeoutMs`.
   */
  readonly tombstoneTimeoutMs?: number;
  /**
   * File with the encryption keys, in place of `keys`: a JSON array of base64, the primary key first. It must exist and have at
   * least one key. The node rewrites it after every change of the keys.
   */
  readonly keyringFile?: string;
  /**
   * File that remembers members and seen events across restarts, in Serf's snapshot format. After a restart the node joins the
   * members in the file and delivers no event or query a second time. Created if missing, in a folder that exists. Each node
   * needs its own file. Default: none.
   */
  readonly snapshotPath?: string;
  /** With a snapshot, join the members in it even after a graceful leave. Default false. */
  readonly rejoinAfterLeave?: boolean;
  /**
   * True: a node that is among its own seeds becomes ready, with a warning, if for 30 s all other seeds have refused the connection
   * or the only other seed has been silent. Behind a wrong firewall, a rolling update can then lose the shared data. Default false.
   */
  readonly readyAlone?: boolean;
  /**
   * Largest user event that this node sends, encoded: 1 to 9216 bytes. Default 512. An event that fits no packet is refused
   * whatever the limit is.
   */
  readonly userEventSizeLimit?: number;
  /** Largest query that this node sends, encoded: bytes. Default 1024. */
  readonly querySizeLimit?: number;
  /**
   * Largest response to a query, encoded: bytes. Default 1024. A response that fits no UDP datagram is refused whatever the
   * limit is.
   */
  readonly queryResponseSizeLimit?: number;
  /** Estimate round-trip times between members. `false` neither measures nor publishes a coordinate. Default true. */
  readonly coordinates?: boolean;
  /**
   * Measure how long gossip takes: mean time between two beacons of the whole pool, if all members have the same value: ms, at
   * most a day. A beacon is a small query that up to four members acknowledge. Lower values give more samples, at the cost of more
   * packets. Default 0, which sends none.
   */
  readonly beaconIntervalMs?: number;
}
