/** The calls and control messages that Socket.IO servers exchange, and their encoding. */

import { NodeError } from "@hearsay/node/api/errors";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";

export const MiB = 1024 * 1024;
/** Largest call or answer: bytes. */
export const MAX_VALUE_BYTES = 4 * MiB;

/** The numbers of `MessageType` in `socket.io-adapter`, which servers of 0.3.0 use. */
export const CallType = { broadcast: 3, join: 4, leave: 5, disconnect: 6, fetch: 7, serverSide: 9 } as const;

interface Flags {
  volatile?: boolean;
  compress?: boolean | undefined;
  timeout?: number;
}

/** A call of a program, such as `emit` or `socketsJoin`. */
export interface Call {
  type: number;
  /** The name of the namespace. */
  nsp: string;
  data: {
    opts: { rooms: string[]; except: string[]; flags?: Flags | undefined };
    /** A Socket.IO packet, or the arguments of `serverSideEmit`. */
    packet?: { type: number; data: unknown[]; id?: number } | unknown[];
    rooms?: string[];
    close?: boolean;
  };
}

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
  /** Missing in a local call, and in a call of 0.3.0. */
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
  | { op: "sync" }
  /** Asks for the receiver's position in the calls of the server `id`. */
  | { op: "position"; id: string }
  | { op: "find"; pid: string }
  | { op: "watch"; holder: string }
  | { op: "release"; pids: string[]; until: Positions; deadline: number }
  | { op: "adopt"; pids: string[] };

/** Times are by the clock of the message's sender. */
export type Control =
  | { is: "request"; id: number; request: Request }
  | { is: "reply"; id: number; value: unknown }
  /** Asks for the logged calls after `after` that were made from `since` on, and for all later ones. */
  | { is: "resume"; token: number; after: number; since: number }
  /** Precedes the replay, and names the last call that the log has dropped. */
  | { is: "resumed"; token: number; droppedSeq: number; droppedAt: number }
  /** The receiver has been sent all calls up to `seq` that it needs. `at` is the time of that call. */
  | { is: "position"; seq: number; at: number }
  | { is: "answer"; seq: number; items: unknown[]; total: number }
  /** Without a state, the rooms are withdrawn. */
  | { is: "rooms"; keys: string[]; state?: RoomState | undefined }
  | { is: "unwatch" }
  | { is: "goodbye" }
  /** The server `id` is gone, and the sender has its calls up to `seq`, which was made at `at`. */
  | { is: "ended"; id: string; seq: number; at: number; hasClosed: boolean }
  /** The member `name` does not answer the sender, so the receiver passes the sender's calls on. */
  | { is: "unreached"; name: string }
  | { is: "relay"; id: string; at: number; call: string };

/** The fields of a message, with their `typeof`. */
type Shape = Record<string, string>;

const controlShapes: Record<Control["is"], Shape> = {
  request: { id: "number" },
  reply: { id: "number" },
  resume: { token: "number", after: "number", since: "number" },
  resumed: { token: "number", droppedSeq: "number", droppedAt: "number" },
  position: { seq: "number", at: "number" },
  answer: { seq: "number", items: "array", total: "number" },
  rooms: { keys: "array" },
  unwatch: {},
  goodbye: {},
  ended: { id: "string", seq: "number", at: "number" },
  unreached: { name: "string" },
  relay: { id: "string", at: "number", call: "string" },
};

const requestShapes: Record<Request["op"], Shape> = {
  sync: {},
  position: { id: "string" },
  find: { pid: "string" },
  watch: { holder: "string" },
  release: { pids: "array", until: "array", deadline: "number" },
  adopt: { pids: "array" },
};

/**
 * Encodes a value as a string with one character for each byte. Such strings are kept for minutes, and a small `Buffer` would keep
 * the whole pool that it is a part of.
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function encode(value: unknown, maxBytes = MAX_VALUE_BYTES): string {
  const bytes = encodeValue(value);
  if (bytes.length > maxBytes)
    throw new NodeError("VALUE_TOO_LARGE", `the value has ${bytes.length} bytes; want at most ${maxBytes}`);
  return bytes.toString("latin1");
}

export function decode(text: string): unknown {
  return decodeValue(Buffer.from(text, "latin1"));
}

export function malformed(cause?: unknown): NodeError {
  return new NodeError("BAD_VALUE", "the message is malformed", { cause });
}

/** Without its lists, a call would select all clients. */
export function checkCall({ type, data }: Call): void {
  const { opts, packet, rooms = [] } = data;
  const lists: unknown[] = [opts?.rooms, opts?.except, rooms];
  if (type === CallType.broadcast) lists.push((packet as { data?: unknown } | undefined)?.data);
  if (type === CallType.serverSide) lists.push(packet);
  if (!lists.every(Array.isArray)) throw malformed();
}

/** A call on a link. A list is shorter than nested objects, and faster to parse. */
type CallFields = [
  seq: number,
  microseconds: number,
  type: number,
  nsp: string,
  selected: string[],
  except: string[],
  isVolatile: 0 | 1,
  compress: 0 | 1,
  timeoutMs: number,
  argument: unknown,
];

/** @throws NodeError BAD_VALUE, VALUE_TOO_LARGE */
export function writeCall({ type, nsp, data }: Call, seq: number, at: number, timeoutMs = 0): string {
  const { rooms, except, flags } = data.opts;
  const [isVolatile, compress] = [flags?.volatile ? 1 : 0, flags?.compress === false ? 0 : 1] as const;
  const argument = data.packet ?? data.rooms ?? data.close;
  const microseconds = Math.ceil(at * 1000);
  return encode([
    seq,
    microseconds,
    type,
    nsp,
    rooms,
    except,
    isVolatile,
    compress,
    timeoutMs,
    argument,
  ] satisfies CallFields);
}

export function readCall(text: string): NumberedCall {
  const fields = decode(text) as CallFields;
  if (!Array.isArray(fields)) throw malformed();
  const [seq, microseconds, type, nsp, rooms, except, isVolatile, compress, timeoutMs, argument] = fields;
  if (![seq, microseconds, timeoutMs].every(Number.isFinite)) throw malformed();
  const flags = { volatile: isVolatile === 1, compress: compress === 0 ? false : undefined };
  const data: Call["data"] = { opts: { rooms, except, flags } };
  if (type === CallType.join || type === CallType.leave) data.rooms = argument as string[];
  else if (type === CallType.disconnect) data.close = argument === true;
  else data.packet = argument as unknown[];
  const call = { type, nsp, data, seq, at: microseconds / 1000, timeoutMs };
  checkCall(call);
  return call;
}

export function readControl(text: string): Control {
  const control = decode(text) as Control;
  checkShape(control, controlShapes, control?.is);
  if (control.is !== "request") return control;
  const { request } = control;
  checkShape(request, requestShapes, request?.op);
  if (request.op === "release" && !request.until.every(Array.isArray)) throw malformed();
  return control;
}

function checkShape(message: object, shapes: Record<string, Shape>, name: string): void {
  if (!Object.hasOwn(shapes, name)) throw malformed();
  for (const [field, type] of Object.entries(shapes[name]!)) {
    const value = (message as Record<string, unknown>)[field];
    if ((Array.isArray(value) ? "array" : typeof value) !== type) throw malformed();
  }
}
