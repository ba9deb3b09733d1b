/**
 * Records of memberlist's messages (memberlist net.go). Field names are those on the wire, in camel case. nil bytes are `null`.
 *
 * A packet decoder reuses its records and byte arrays: they are only valid during the call, and must be copied to be kept.
 * Names are strings and may be kept.
 */

import type { DropReason } from "./drop-reason.ts";

/** First byte of every message (memberlist net.go messageType). */
export const MessageType = {
  ping: 0,
  indirectPing: 1,
  ack: 2,
  suspect: 3,
  alive: 4,
  dead: 5,
  pushPull: 6,
  compound: 7,
  user: 8,
  compress: 9,
  encrypt: 10,
  nack: 11,
  hasCrc: 12,
  err: 13,
  hasLabel: 244,
} as const;

/** Where the answer to a ping goes. Without address or port (null, 0) it goes to the source of the packet. */
export interface PingSource {
  /** 4 or 16 bytes, or null. */
  sourceAddr: Uint8Array | null;
  sourcePort: number;
  sourceNode: string;
}

export interface Ping extends PingSource {
  readonly type: 0;
  /** u32, chosen by the sender. The ack returns it. */
  seqNo: number;
  /** Name of the node to be pinged; "" for any. */
  node: string;
}

export interface IndirectPing extends PingSource {
  readonly type: 1;
  seqNo: number;
  /** Address of the node to be pinged, 4 or 16 bytes. */
  target: Uint8Array | null;
  /** 0 stands for the receiver's own bind port: protocol 1 sends no ports. */
  port: number;
  node: string;
  /** Whether the requester wants a nack (since protocol 4). */
  nack: boolean;
}

export interface Ack {
  readonly type: 2;
  seqNo: number;
  payload: Uint8Array | null;
}

export interface Nack {
  readonly type: 11;
  seqNo: number;
}

export interface Suspect {
  readonly type: 3;
  incarnation: number;
  /** The suspected member. */
  node: string;
  /** The member that suspects it. */
  from: string;
}

export interface Dead {
  readonly type: 5;
  incarnation: number;
  node: string;
  /** The member that declares it dead. Equal to `node` if the node leaves. */
  from: string;
  /** The process that leaves (`process-id.ts`). On the wire `Pid`, which memberlist skips. */
  processId?: number | undefined;
}

export interface Alive {
  readonly type: 4;
  incarnation: number;
  node: string;
  addr: Uint8Array | null;
  port: number;
  meta: Uint8Array | null;
  /** See `Member.vsn`; or null. */
  vsn: Uint8Array | null;
}

/** A user message in a packet: raw bytes. */
export interface UserPacket {
  readonly type: 8;
  payload: Uint8Array;
}

/** Messages that a packet can contain, without framing. */
export type PacketMessage = Ping | IndirectPing | Ack | Nack | Suspect | Dead | Alive | UserPacket;

/** State numbers in a push/pull (memberlist state.go NodeStateType). */
export const MemberState = { alive: 0, suspect: 1, dead: 2, left: 3 } as const;
export type MemberState = (typeof MemberState)[keyof typeof MemberState];
/** Names of the states, by number. */
export const memberStateNames = ["alive", "suspect", "dead", "left"] as const;
export type MemberStateName = (typeof memberStateNames)[number];

/** An entry of a push/pull's node list. Entries of this node's own list are shared and must not be changed. */
export interface PushPullNode {
  name: string;
  addr: Uint8Array | null;
  port: number;
  meta: Uint8Array | null;
  incarnation: number;
  /** 0 … 3. Receivers ignore entries with other numbers. */
  state: number;
  vsn: Uint8Array | null;
}

export interface PushPull {
  readonly type: 6;
  join: boolean;
  nodes: PushPullNode[];
  /** Empty if there is none. */
  userState: Uint8Array;
  /** Set by a decoder that left out entries: the reason for each. */
  refusals?: readonly DropReason[];
}

/** A user message on a stream. */
export interface UserStream {
  readonly type: 8;
  payload: Uint8Array;
  /**
   * Sent only: bytes that follow `payload` in the same message. A chunk of a file is then copied once. It is not compressed, which
   * would take longer than sending it.
   */
  readonly bulk?: Uint8Array;
}

export interface Err {
  readonly type: 13;
  error: string;
}

/** Messages on a stream, at most one in each direction. The receiver owns them, unlike those in packets. */
export type StreamMessage = Ping | Ack | PushPull | UserStream | Err;
