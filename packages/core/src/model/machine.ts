/**
 * Interface between a protocol state machine and its driver (sockets or simulator). `Swim` and the Serf machine around it
 * implement it.
 *
 * The driver reports what happened (`handle…`) or gives a command. Then it calls `pollTransmit`, `pollStream` and `pollEvent`
 * until each has nothing more, and wakes up again at `nextDeadline()`. `now` is monotonic time in ms and never decreases.
 */

import type { Codec, Transmit } from "./codec.ts";
import type { DropReason } from "./drop-reason.ts";
import type { Endpoint } from "./endpoint.ts";
import type { Lateness } from "./lateness.ts";
import type { StreamMessage } from "./messages.ts";

/**
 * A TCP exchange that the machine requests. The driver connects, writes `streamPayload(id)`, reads one message (unless `reply`
 * is false), and reports the result with the same id.
 */
export interface StreamRequest {
  readonly id: number;
  /**
   * `watch`: a stream that stays open without a time limit after the payload was written, so that this node notices when the
   * peer's process ends. A message of the peer ends it, like any reply.
   * `connection`: the handshake of a long-lived connection. After the reply the driver keeps the socket for `Machine.connections`.
   */
  readonly kind: "push-pull" | "ping" | "user" | "watch" | "connection";
  readonly to: Endpoint;
  /** Timeout for connecting, and again for writing and reading together: ms. For a ping, it covers everything. */
  readonly timeoutMs: number;
  /** The messages may be long, so progress renews the timeout: see `stream-progress.ts`. */
  readonly isTransfer?: true;
  /** Called by the driver whenever progress renews the timeout. It may only take a note, because no poll follows. */
  readonly onProgress?: (() => void) | undefined;
  /** Whether the peer sends a reply. */
  readonly reply: boolean;
}

/**
 * Why a stream failed. `refused`: nothing listens at that port. `connect`: there is no route, or the address is invalid.
 * `closed`: the peer closed the open connection. `aborted`: the machine no longer needs the stream. A `DropReason`: the peer's
 * bytes were invalid.
 */
export type StreamFailure = "refused" | "connect" | "timeout" | "closed" | "aborted" | DropReason;

/** Why a push/pull failed. Callers decide by `code`; `text` is for people. */
export interface ExchangeFailure {
  /**
   * `not-allowed`: the address is outside the allowed ranges. `too-many`: this node has too many open exchanges. `no-state`: the
   * peer replied with an error or another message. `list-refused`: this node has refused the peer's member list.
   */
  readonly code: StreamFailure | "not-allowed" | "too-many" | "no-state" | "list-refused";
  readonly text: string;
}

/** How the driver continues with an accepted stream after its message has been handled. */
export interface StreamReply {
  /** Bytes to write before closing; undefined for none. */
  readonly bytes: Uint8Array | undefined;
  /**
   * Keep the stream open until the peer closes it or this node stops: the peer watches this process. Before a planned stop, the
   * driver writes `Machine.stopNotice` on it.
   */
  readonly hold?: true;
  /**
   * The reply follows: the driver keeps the stream open until `pollStreamAnswer` returns this number, for at most its time limit
   * for streams.
   */
  readonly later?: number;
  /** After writing `bytes`, the driver keeps the socket for `Machine.connections`, with this id. */
  readonly keep?: number;
}

/** A reply that was announced by `StreamReply.later`. */
export interface StreamAnswer {
  readonly id: number;
  /** Undefined: the stream is closed without a reply. */
  readonly bytes: Uint8Array | undefined;
  /** The stream lasts until the peer closes it, or until its time limit. Otherwise it may end while the kernel still sends the reply. */
  readonly awaitsClose?: boolean;
  /** Called by the driver when the stream has ended: the reply no longer takes memory. Must not call the machine. */
  readonly onEnd?: () => void;
}

/** The driver's sockets of long-lived connections. */
export interface ConnectionOutput {
  /** A buffer of this size for the next `write`. */
  buffer(bytes: number): Uint8Array;
  /** Writes the first bytes of that buffer. False: the socket takes no more until `handleDrain`. */
  write(id: number, length: number): boolean;
  /** Reads a socket again: see `ConnectionMachine.isPaused`. */
  resume?(id: number): void;
}

/** The part of a machine that has long-lived connections. The driver polls the machine after each call. */
export interface ConnectionMachine {
  /** Whether the driver must call `write` at the end of this turn of the event loop. */
  readonly hasOutput: boolean;
  write(out: ConnectionOutput, now: number): void;
  /** Returns whether the machine may have kept `bytes`. */
  handleBytes(id: number, bytes: Uint8Array, now: number): boolean;
  /** Whether the driver must stop reading this socket until `ConnectionOutput.resume`. Only `handleBytes` makes it true. */
  isPaused?(id: number): boolean;
  handleDrain(id: number): void;
  handleClose(id: number, now: number): void;
}

/**
 * The keepalives of a machine, which are most of the work of an idle node. They have a timer of their own, and after `handlePacket` and
 * `pollTransmit` the driver need not poll the machine.
 */
export interface KeepaliveMachine {
  /** False: the packet is no routine keepalive, and belongs to `Machine.handlePacket`. */
  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): boolean;
  /** Writes the keepalive that is due into `out`. Returns false if none is due. */
  pollTransmit(out: Transmit, now: number): boolean;
  /** Does all other work that is due. The driver polls the machine afterwards. */
  handleTimeout(now: number): void;
  /** Monotonic ms. Any call of this object or of the machine may change it. */
  nextDeadline(): number;
}

export interface Machine<Event> {
  readonly codec: Codec;
  /** The driver reports late wake-ups and unread packets to it. */
  readonly lateness?: Lateness;
  /** Undefined until the machine has a use for a connection. */
  readonly connections?: ConnectionMachine | undefined;
  /**
   * Lets a driver poll less. A driver that uses it asks once after each input and command.
   * @returns a time if that call has concerned only the connections and their users: their next deadline. The machine then has no new
   * packet or stream, and no other deadline has moved. Undefined: the driver polls everything
   */
  takeFrameDeadline?(): number | undefined;
  /** The driver runs the keepalives from now on, and the machine's deadlines leave them out. Undefined: the machine has none. */
  takeKeepalives?(): KeepaliveMachine | undefined;
  /** Adds this node as the first member, and sets the timers. To be called once. */
  start(now: number): void;
  /** Handles a packet. `from` and `bytes` are only used during the call. Never throws, whatever a peer sends. */
  handlePacket(from: Endpoint, bytes: Uint8Array, now: number): void;
  /** Fires all timers that are due. Early, late and repeated calls are harmless. */
  handleTimeout(now: number): void;
  /**
   * The system refused to send a packet to this address. The failure is counted, and a direct probe of the address continues
   * with indirect pings.
   * @param error reason for people, such as `no route to host`
   */
  handleSendFailure(to: Endpoint, now: number, error?: string): void;
  /**
   * Whether this node accepts streams from this address. A refusal is counted; the driver closes the connection without reading
   * it. Default: all are accepted.
   */
  acceptsStream?(from: Endpoint, now: number): boolean;
  /**
   * Handles the first message of an accepted stream. The reply is encoded before the message takes effect, as in memberlist.
   */
  handleStreamRequest(from: Endpoint, message: StreamMessage, now: number): StreamReply;
  /** Handles an accepted stream that could not be read: counts it, and replies with an err message where memberlist does. */
  handleStreamRequestError(from: Endpoint, reason: DropReason, now: number): StreamReply;
  /** The bytes to write on a requested stream. Undefined if the stream is no longer needed: the driver closes it. */
  streamPayload(id: number, now: number): Uint8Array | undefined;
  handleStreamReply(id: number, message: StreamMessage, now: number): void;
  /** The exchange has ended without a reply. `reason` is undefined if no reply was expected and nothing failed. */
  handleStreamEnd(id: number, reason: StreamFailure | undefined, now: number): void;
  /** Writes the next packet into `out`. Returns false if there is none. */
  pollTransmit(out: Transmit): boolean;
  /** The next stream to open, or undefined. */
  pollStream(): StreamRequest | undefined;
  /**
   * The id of a stream or a connection that the machine no longer needs, or undefined. The driver closes it without a report. It may
   * let a stream of the kind `user` run to its end instead, and the machine then ignores the report.
   */
  pollStreamClose?(): number | undefined;
  /** The next late reply to an accepted stream, or undefined. */
  pollStreamAnswer?(): StreamAnswer | undefined;
  /**
   * The bytes to write on the held stream of a peer before this node stops as planned. Undefined for none. Otherwise the machine is
   * not called any more.
   */
  stopNotice?(now: number, to: Endpoint): Uint8Array | undefined;
  /** The next event, in order of happening, or undefined. */
  pollEvent(): Event | undefined;
  /** Time of the next timer: monotonic ms; Infinity if there is none. Any call above may change it. */
  nextDeadline(): number;
  /**
   * Latest time for the next wake-up: monotonic ms, at least `nextDeadline()`. A driver may wait until then, so that several
   * timers share one wake-up. Wake-ups are the main cost of an idle node, and a probe may start some tens of ms late.
   */
  latestDeadline(): number;
  /**
   * The same for a driver that serves only this machine. At least `nextDeadline()`, at most `latestDeadline()`. Without this
   * method, no wake-up is delayed.
   */
  latestDeadlineAlone?(): number;
}
