/**
 * Types of Serf's messages. Field names follow the wire format, in camel case. A Lamport time that a number cannot hold
 * exactly is decoded as a value above `maxLTime`, which every clock refuses.
 */

import type { EventOrigin } from "./event-origin.ts";

/** First byte of every Serf message. */
export const SerfType = {
  leave: 0,
  join: 1,
  pushPull: 2,
  userEvent: 3,
  query: 4,
  queryResponse: 5,
  conflictResponse: 6,
  keyRequest: 7,
  keyResponse: 8,
  relay: 9,
} as const;

/** Longest accepted name of a member in a message: UTF-16 units. */
export const maxNameLength = 255;

/** Whether a member may have this name. */
export function isName(name: string): boolean {
  return name !== "" && name.length <= maxNameLength;
}

/** Leave intent: `node` leaves, or another node declares that it has left (force-leave). */
export interface LeaveIntent {
  lTime: number;
  node: string;
  /** Erase the member instead of keeping it as left. */
  prune: boolean;
  /** The process that leaves, if the intent is its own. On the wire `Pid`, which Serf skips and passes on. */
  processId?: number | undefined;
}

/** Join intent: `node` is present. Also refutes a false leave intent. */
export interface JoinIntent {
  lTime: number;
  node: string;
}

/** Serf's part of a push/pull: memberlist's user state. */
export interface SerfState {
  /** The sender's three clocks: the times of its next messages. */
  lTime: number;
  eventLTime: number;
  queryLTime: number;
  /** Every member that the sender knows, with its status time: the Lamport time of the last accepted intent about it. */
  statusLTimes: Map<string, number>;
  leftMembers: string[];
  /** The sender's event buffer without its empty slots. */
  events: EventSlot[];
}

/** All events of one Lamport time. */
export interface EventSlot {
  lTime: number;
  events: SlotEvent[];
}

/** An event in a push/pull. Serf's agents send no ages, and skip them. */
export interface SlotEvent {
  name: string;
  payload: Uint8Array | null;
  origin?: EventOrigin | undefined;
  /** Time since the event was sent, without the time in transit: whole ms. On the wire `Age`. */
  ageMs?: number | undefined;
  /** Replaces `ageMs` if the event has passed through a push/pull without an age: the time since then. On the wire `MinAge`. */
  minAgeMs?: number | undefined;
}

export interface UserEvent {
  lTime: number;
  name: string;
  /** Null for none. */
  payload: Uint8Array | null;
  /** The application may coalesce events of this name and see only the latest. */
  coalesce: boolean;
  /** Only for events that cross zones. */
  origin?: EventOrigin | undefined;
  /** How long the event has waited at members without peers, or in other pools: whole ms. On the wire `Age`, which Serf skips and passes on. */
  ageMs?: number | undefined;
}

export const QueryFlag = { ack: 1, noBroadcast: 2 } as const;

/**
 * Limit of filters in one query. Serf's agents send one for node names and one for each tag; no gossiped query can hold this
 * many. The decoder keeps one more, so that a surplus is noticed.
 */
export const maxFilters = 100;

export interface Query {
  lTime: number;
  /** u32, random. */
  id: number;
  /** Address for the responses: 4 or 16 bytes. */
  addr: Uint8Array | null;
  port: number;
  sourceNode: string;
  /** Each filter is a type byte and a MessagePack value; see `filters.ts`. Null for none. */
  filters: Uint8Array[] | null;
  /** Bits of `QueryFlag`. */
  flags: number;
  relayFactor: number;
  /** Nanoseconds, exact up to 2^53 (over a hundred days). */
  timeoutNs: number;
  name: string;
  payload: Uint8Array | null;
}

/** Bit of a response's flags: the response is an acknowledgement. */
export const responseAckFlag = 1;

export interface QueryResponse {
  lTime: number;
  id: number;
  /** The responder's name. */
  from: string;
  flags: number;
  payload: Uint8Array | null;
}

/** A relay: a message that the receiver sends on to the given address. */
export interface Relay {
  addr: Uint8Array | null;
  port: number;
  zone: string;
  destName: string;
  /** The message, type byte first. A view of the input when read. */
  message: Uint8Array;
}

/** The member record in the response to a `_serf_conflict` query. */
export interface MemberRecordMessage {
  name: string;
  addr: Uint8Array | null;
  port: number;
  tags: Record<string, string>;
  /** Number of the status, see `Status` in `members.ts`. */
  status: number;
  protocolMin: number;
  protocolMax: number;
  protocolCur: number;
  delegateMin: number;
  delegateMax: number;
  delegateCur: number;
}
