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
import { encodeUtf8, FixedReader, FixedWriter, readUtf8 } from "@hearsay/wire";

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

function begin(kind: Kind, id: number, bytes: number): FixedWriter {
  return new FixedWriter(bytes).u8(requestMessageType).u8(kinds.indexOf(kind)).u48(id);
}

/** The bytes of a frame before its value. */
export function headOf(kind: Kind, id: number): Uint8Array {
  return begin(kind, id, ID_END).finish();
}

export function requestHead(id: number, name: string, timeoutMs: number, headers = ""): Uint8Array {
  const nameBytes = encodeUtf8(name);
  const writer = begin(headers ? "headed" : "request", id, NAME_AT + nameBytes.length);
  writer.u32(timeoutMs).block("u8", nameBytes);
  if (headers) writer.block("u16", encodeUtf8(headers));
  return writer.finish();
}

/** Undefined: the frame is malformed. */
export function readMessage(body: Uint8Array): Message | undefined {
  const reader = new FixedReader(body, 1);
  const kind = kinds[reader.u8()];
  const id = reader.u48();
  const isRequest = kind === "request" || kind === "headed";
  const timeoutMs = isRequest ? reader.u32() : 0;
  const name = isRequest ? reader.text() : "";
  const block = kind === "headed" ? reader.block("u16", maxHeaderBytes) : undefined;
  const headers = block ? readUtf8(block, 0, block.length) : "";
  if (!reader.ok || kind === undefined || headers === undefined) return undefined;
  return { kind: isRequest ? "request" : kind, id, name, headers, timeoutMs, value: reader.rest() };
}
