/**
 * The frames of requests. Each begins with the message type, its kind, and the request's id (uint48). The rest is:
 *
 *     request   time limit in ms (uint32), length of the handler's name (uint8), the name, the value
 *     cancel    padding
 *     outcome   the value of the reply or of the handler's error, or nothing
 *     closed    nothing. The sender leaves, and runs no request after the one with this id; 0 if it has accepted none
 */
import { requestMessageType } from "@hearsay/core";
import { readUtf8, utf8Length, writeUtf8 } from "@hearsay/wire";

/** The first revision of the protocol with the message `closed`. */
export const closedRevision = 4;

/** The outcomes that a callee reports. */
const remoteOutcomes = ["replied", "threw", "no-handler", "overloaded", "leaving", "reply-dropped"] as const;
export type RemoteOutcome = (typeof remoteOutcomes)[number];
/** By their number on the wire. */
const kinds = ["request", "cancel", ...remoteOutcomes, "closed"] as const;

const ID_END = 8;
const NAME_AT = ID_END + 5;

export interface Message {
  readonly kind: (typeof kinds)[number];
  readonly id: number;
  /** Only a request has a name and a time limit. */
  readonly name: string;
  readonly timeoutMs: number;
  readonly value: Uint8Array;
}

/** Whether a request was made after another one, or by another process. The ids of one process count up from a random number. */
export function isLater(id: number, other: number): boolean {
  return id > other || other - id > 2 ** 32;
}

/** The bytes of a frame before its value. */
export function headOf(kind: Message["kind"], id: number, length = ID_END): Uint8Array {
  const head = new Uint8Array(length);
  head[0] = requestMessageType;
  head[1] = kinds.indexOf(kind);
  writeUint(head, 2, ID_END, id);
  return head;
}

export function requestHead(id: number, name: string, timeoutMs: number): Uint8Array {
  const head = headOf("request", id, NAME_AT + utf8Length(name));
  writeUint(head, ID_END, NAME_AT - 1, timeoutMs);
  head[NAME_AT - 1] = head.length - NAME_AT;
  writeUtf8(name, head, NAME_AT);
  return head;
}

/** Undefined: the frame is malformed. */
export function readMessage(body: Uint8Array): Message | undefined {
  const kind = kinds[body[1]!];
  const isRequest = kind === "request";
  const end = isRequest ? NAME_AT + (body[NAME_AT - 1] ?? 0) : ID_END;
  if (kind === undefined || body.length < end) return undefined;
  const name = isRequest ? readUtf8(body, NAME_AT, end) : "";
  if (name === undefined) return undefined;
  const timeoutMs = isRequest ? readUint(body, ID_END, NAME_AT - 1) : 0;
  return { kind, id: readUint(body, 2, ID_END), name, timeoutMs, value: body.subarray(end) };
}

function writeUint(bytes: Uint8Array, start: number, end: number, value: number): void {
  for (let at = end - 1, rest = value; at >= start; at--, rest = Math.floor(rest / 256)) bytes[at] = rest;
}

function readUint(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < end; at++) value = value * 256 + bytes[at]!;
  return value;
}
