/** The calls and control messages that Socket.IO servers exchange, and their encoding. */

import { NodeError } from "@hearsay/node/api/errors";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";

export const MiB = 1024 * 1024;
/** Largest call or answer: bytes. */
export const MAX_VALUE_BYTES = 4 * MiB;

/** The numbers of `MessageType` in `socket.io-adapter`. */
export const CallType = { broadcast: 3, join: 4, leave: 5, disconnect: 6, fetch: 7, serverSide: 9 } as const;

/** A call of a program, such as `emit` or `socketsJoin`. */
export interface Call {
  type: number;
  /** The name of the namespace. */
  nsp: string;
  /** The rooms that select the clients, and those that exclude clients. */
  rooms: string[];
  except: string[];
  flags: { volatile?: boolean; timeout?: number };
  /** By type: a Socket.IO packet, the rooms to join or leave, whether to close the connections, or the arguments of `serverSideEmit`. */
  argument: unknown;
}

export type Packet = { type: number; data: unknown[]; id?: number };

export interface NumberedCall extends Call {
  /** Each server counts its calls from 1. */
  seq: number;
  /** When the call was made, by the sender's monotonic clock: ms. */
  at: number;
  /** How long the sender waits for answers. 0: the call is no question. */
  timeoutMs: number;
}

/** A call, on its way to the clients of this server. */
export interface Delivery {
  readonly call: Call;
  /** When the call was made, by this server's clock: ms. */
  readonly at: number;
  /** Missing in a local call. */
  readonly source?: { readonly id: string; readonly seq: number; readonly text: string } | undefined;
  /** Whether the call is replayed only for the sessions that lack it since their move. */
  readonly isRepeated?: boolean;
  /** Set in a question of another server. */
  readonly question?: { readonly deadline: number; readonly reply: Reply } | undefined;
}

/** Sends a part of the answer to a question. `total` is the number of items in all parts. Throws if the items cannot be sent. */
export type Reply = (items: unknown[], total: number) => void;

/** Tells the program of a failure that no call can reject with. */
export type Report = (what: string, cause: unknown) => void;

/** "skipped": a replayed call that its sender had routed to other servers only. */
export const ItemKind = { call: 0, skipped: 1, control: 2 } as const;

/** "new": not all servers have confirmed that the name is no socket id. "id": it is one. Calls for both go to all servers. */
export type RoomState = "new" | "firm" | "id";

/** A server's first frame on a link. */
export interface Hello {
  /** Random, and new for each Socket.IO server. */
  readonly id: string;
  readonly routesByRooms: boolean;
  readonly recovers: boolean;
}

/** By the id of a server: the number of one of its calls. */
export type Positions = [id: string, seq: number][];

/** The requests between two servers. Each gets a `reply`. */
export type Request =
  /** An urgent one asks only whether the receiver answers. Any other also confirms the calls before it. */
  | { is: "sync"; isUrgent?: true }
  | { is: "find"; pid: string }
  | { is: "watch"; holder: string }
  /** `move` and `table` are the ids of the move and of its table of events. `offsets` belong to the first `pids`. */
  | {
      is: "release";
      pids: string[];
      until: Positions;
      deadline: number;
      move: number;
      table: number;
      offsets: string[];
    }
  /** Ends a move. The sender has not used the refused sessions, and never will. */
  | { is: "settle"; move: number; taken: string[]; refused: string[] }
  | { is: "adopt"; pids: string[] };

/** Times are by the clock of the message's sender. */
export type Control =
  | (Request & { id: number })
  | { is: "reply"; id: number; value: unknown }
  /**
   * Asks for the logged calls after `after` that were made from `since` on, and for all later ones. `received` and
   * `applied` are the asking server's positions. That server keeps the link's calls after `received`, and gets only calls that it needs.
   */
  | { is: "resume"; token: number; after: number; since: number; received: number; applied: number }
  /** Precedes the replay, and names the last call that the log has dropped. */
  | { is: "resumed"; token: number; droppedSeq: number; droppedAt: number }
  /** The receiver has been sent all calls up to `seq` that it needs. `at` is the time of that call. */
  | { is: "position"; seq: number; at: number }
  | { is: "answer"; seq: number; items: unknown[]; total: number }
  /** Without a state, the rooms are withdrawn. */
  | { is: "rooms"; keys: string[]; state?: RoomState | undefined }
  | { is: "unwatch" }
  | { is: "goodbye" }
  /** The sender has the calls of the server `id` up to `seq`, which was made at `at`. The receiver answers with its own progress. */
  | { is: "progress"; id: string; seq: number; at: number; hasClosed: boolean; isAnswer: boolean; isLiving: boolean }
  /** The member `name` does not answer the sender, so the receiver passes the sender's calls on. */
  | { is: "unreached"; name: string }
  | { is: "relay"; id: string; at: number; call: string };

/** Whether a message, and the reply to it, overtake the calls that wait for a busy server. */
export function isUrgent(message: Control): boolean {
  if (message.is === "sync") return message.isUrgent === true;
  return message.is === "rooms" || message.is === "resume" || message.is === "find" || message.is === "watch";
}

/** The fields of each control message, with their `typeof`. */
const shapes: Record<Control["is"], Record<string, string>> = {
  sync: { id: "number" },
  find: { id: "number", pid: "string" },
  watch: { id: "number", holder: "string" },
  release: {
    id: "number",
    pids: "array",
    until: "array",
    deadline: "number",
    move: "number",
    table: "number",
    offsets: "array",
  },
  settle: { id: "number", move: "number", taken: "array", refused: "array" },
  adopt: { id: "number", pids: "array" },
  reply: { id: "number" },
  resume: { token: "number", after: "number", since: "number", received: "number", applied: "number" },
  resumed: { token: "number", droppedSeq: "number", droppedAt: "number" },
  position: { seq: "number", at: "number" },
  answer: { seq: "number", items: "array", total: "number" },
  rooms: { keys: "array" },
  unwatch: {},
  goodbye: {},
  progress: { id: "string", seq: "number", at: "number" },
  unreached: { name: "string" },
  relay: { id: "string", at: "number", call: "string" },
};

/**
 * Encodes a value as a string with one character for each byte. Such strings are kept for minutes, and a small `Buffer` would keep
 * the whole pool that it is a part of. The rules come from Socket.IO's own parser, so clients of all servers get the same value.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function encode(value: unknown, maxBytes = MAX_VALUE_BYTES): string {
  return encodeValue(value, maxBytes, "json").toString("latin1");
}

export function decode(text: string): unknown {
  return decodeValue(Buffer.from(text, "latin1"));
}

export function malformed(cause?: unknown): NodeError {
  return new NodeError("BAD_VALUE", "the message is malformed", { cause });
}

/**
 * A call travels as a list, which is shorter than an object, and faster to parse.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function writeCall(
  { type, nsp, rooms, except, flags, argument }: Call,
  seq: number,
  at: number,
  timeoutMs = 0,
): string {
  return encode([seq, Math.ceil(at * 1000), timeoutMs, type, nsp, rooms, except, flags, argument]);
}

export function readCall(text: string): NumberedCall {
  const fields = decode(text);
  if (!Array.isArray(fields)) throw malformed();
  const [seq, microseconds, timeoutMs, type, nsp, rooms, except, flags, argument] = fields;
  if (!Number.isFinite(seq) || !Number.isFinite(microseconds) || !Number.isFinite(timeoutMs)) throw malformed();
  // Without its lists, a call would select all clients.
  if (!Array.isArray(rooms) || !Array.isArray(except) || !flags) throw malformed();
  if (type === CallType.broadcast && !Array.isArray(argument?.data)) throw malformed();
  const takesList = type === CallType.join || type === CallType.leave || type === CallType.serverSide;
  if (takesList && !Array.isArray(argument)) throw malformed();
  return { type, nsp, rooms, except, flags, argument, seq, at: microseconds / 1000, timeoutMs };
}

export function readControl(text: string): Control {
  const control = decode(text) as Control & Record<string, unknown>;
  if (!Object.hasOwn(shapes, control?.is)) throw malformed();
  for (const [field, type] of Object.entries(shapes[control.is])) {
    if ((Array.isArray(control[field]) ? "array" : typeof control[field]) !== type) throw malformed();
  }
  if (control.is === "release" && !control.until.every(Array.isArray)) throw malformed();
  if (control.is === "resume" && ![control.received, control.applied].every(Number.isFinite)) throw malformed();
  return control;
}
