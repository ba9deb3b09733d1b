/**
 * The frames of requests. Each begins with the message type, its kind, and the request's id (uint48). The rest is:
 *
 *     request   time limit in ms (uint32), length of the handler's name (uint8), the name, the value
 *     headed    a request with headers: the same, with their length (uint16) and their JSON after the name
 *     cancel    padding
 *     outcome   the value of the reply or of the handler's error, or nothing
 *     closed    nothing. The sender leaves, and runs no request after the one with this id; 0 if it has accepted none
 */
import { requestMessageType } from "@hearsay/core";
import { encodeUtf8, readUtf8 } from "@hearsay/wire";

export const maxHeaderBytes = 1024;

/** The outcomes that a callee reports. */
const remoteOutcomes = ["replied", "threw", "no-handler", "overloaded", "leaving", "reply-dropped"] as const;
export type RemoteOutcome = (typeof remoteOutcomes)[number];
/** By their number on the wire. */
const kinds = ["request", "cancel", ...remoteOutcomes, "closed", "headed"] as const;

type Kind = (typeof kinds)[number];

const ID_END = 8;
const NAME_AT = ID_END + 5;

export interface Message {
  readonly kind: Exclude<Kind, "headed">;
  readonly id: number;
  /** Only a request has a name, headers and a time limit. */
  readonly name: string;
  readonly headers: string;
  readonly timeoutMs: number;
  readonly value: Uint8Array;
}

/** Whether a request was made after another one, or by another process. The ids of one process count up from a random number. */
export function isLater(id: number, other: number): boolean {
  return id > other || other - id > 2 ** 32;
}

/** The bytes of a frame before its value. */
export function headOf(kind: Kind, id: number, length = ID_END): Uint8Array {
  const head = new Uint8Array(length);
  head[0] = requestMessageType;
  head[1] = kinds.indexOf(kind);
  writeUint(head, 2, ID_END, id);
  return head;
}

export function requestHead(id: number, name: string, timeoutMs: number, headers = ""): Uint8Array {
  const nameBytes = encodeUtf8(name);
  const headerBytes = headers ? encodeUtf8(headers) : undefined;
  const nameEnd = NAME_AT + nameBytes.length;
  const head = headerBytes ? headOf("headed", id, nameEnd + 2 + headerBytes.length) : headOf("request", id, nameEnd);
  writeUint(head, ID_END, NAME_AT - 1, timeoutMs);
  head[NAME_AT - 1] = nameBytes.length;
  head.set(nameBytes, NAME_AT);
  if (headerBytes) {
    writeUint(head, nameEnd, nameEnd + 2, headerBytes.length);
    head.set(headerBytes, nameEnd + 2);
  }
  return head;
}

/** Undefined: the frame is malformed. */
export function readMessage(body: Uint8Array): Message | undefined {
  const kind = kinds[body[1]!];
  if (kind === undefined || body.length < ID_END) return undefined;
  const id = readUint(body, 2, ID_END);
  if (kind === "request" || kind === "headed") return readRequest(body, id, kind === "headed");
  return { kind, id, name: "", headers: "", timeoutMs: 0, value: body.subarray(ID_END) };
}

function readRequest(body: Uint8Array, id: number, hasHeaders: boolean): Message | undefined {
  const nameEnd = NAME_AT + (body[NAME_AT - 1] ?? 0);
  const headersAt = hasHeaders ? nameEnd + 2 : nameEnd;
  if (body.length < headersAt) return undefined;
  const end = headersAt + readUint(body, nameEnd, headersAt);
  if (body.length < end || end - headersAt > maxHeaderBytes) return undefined;
  const name = readUtf8(body, NAME_AT, nameEnd);
  const headers = hasHeaders ? readUtf8(body, headersAt, end) : "";
  if (name === undefined || headers === undefined) return undefined;
  const timeoutMs = readUint(body, ID_END, NAME_AT - 1);
  return { kind: "request", id, name, headers, timeoutMs, value: body.subarray(end) };
}

function writeUint(bytes: Uint8Array, start: number, end: number, value: number): void {
  for (let at = end - 1, rest = value; at >= start; at--, rest = Math.floor(rest / 256)) bytes[at] = rest;
}

function readUint(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let at = start; at < end; at++) value = value * 256 + bytes[at]!;
  return value;
}
