/**
 * Encodes and decodes the headers, bodies and records of Serf's RPC (`ipc.go`). Each value is a MessagePack map. Keys are
 * written in sorted order; the decoder accepts every form that Go's decoder accepts.
 */
import { addressBytes, addressText } from "@hearsay/core";
import type { Member } from "@hearsay/node/api/api";
import { field, type MsgpackInput, Reader, Writer } from "@hearsay/wire";
import { wireTags } from "../../wire-tags.ts";
import { RefusedRequest } from "./errors.ts";

export const IPC_VERSION = 1;

export interface RequestHeader {
  readonly command: string;
  /** 64 bits. The answer returns the same number. */
  readonly seq: bigint;
}

export interface ResponseHeader {
  readonly seq: bigint;
  /** Empty: success. */
  readonly error: string;
}

/** A member as returned by the RPC. */
export interface MemberRecord {
  readonly name: string;
  /** IP address text. */
  readonly address: string;
  readonly port: number;
  readonly tags: Readonly<Record<string, string>>;
  readonly status: string;
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly protocolCur: number;
  readonly delegateMin: number;
  readonly delegateMax: number;
  readonly delegateCur: number;
  /** Suspected to have failed. Only Hearsay agents report it; its status is still `alive` or `leaving`. */
  readonly isSuspect: boolean;
  /** Fails and returns too often: the agent holds back its returns. Only Hearsay agents report it. */
  readonly isDamped: boolean;
  /** Has announced that its process stops. Only Hearsay agents report it. */
  readonly isStopping: boolean;
}

/** Concatenates the encodings of several values. */
export function encode(...values: readonly MsgpackInput[]): Uint8Array {
  const writer = new Writer({ dialect: "new" });
  for (const value of values) writer.value(value);
  return writer.finish();
}

/** An encoded body: for values that MsgpackInput cannot express, such as whole numbers as floats, and for shared bodies. */
export class EncodedBody {
  readonly bytes: Uint8Array;
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }
}

/** Returned by a decoder for the record that marks the end of a stream. */
export const DONE = Symbol("done");
/** The result of a decoder: a record, the end, or undefined for a record to skip. */
export type Decoded<T> = T | typeof DONE | undefined;

export type ResponseBody = MsgpackInput | EncodedBody;

export function encodeResponse(seq: bigint, error: string, body?: ResponseBody): Uint8Array {
  const writer = new Writer({ dialect: "new" }).value({ Error: error, Seq: seq });
  if (body instanceof EncodedBody) writer.raw(body.bytes);
  else if (body !== undefined) writer.value(body);
  return writer.finish();
}

/** Makes a function that decodes a whole value, and throws RefusedRequest if it is malformed. */
export function decoder<T>(read: field.Field<T>): (bytes: Uint8Array) => T {
  return (bytes) => decodeShape({ read }, bytes);
}

/** @throws RefusedRequest for invalid MessagePack, Refusal for an invalid value */
export function decodeShape<T>(shape: { read(reader: Reader): T }, bytes: Uint8Array): T {
  const reader = new Reader(bytes);
  try {
    const value = shape.read(reader);
    if (reader.ok) return value;
  } catch (error) {
    // A reader that has failed returns empty values, which a shape may refuse.
    if (reader.ok) throw error;
  }
  throw new RefusedRequest(`malformed RPC value (${reader.failure})`);
}

const seqField = { read: field.u64, missing: undefined };
const requestHeader = decoder(field.struct({ command: { read: field.text, missing: undefined }, seq: seqField }));
const responseHeader = decoder(field.struct({ error: field.lossyText, seq: seqField }));

/** Both fields are required. Throws RefusedRequest. */
export function decodeRequestHeader(bytes: Uint8Array): RequestHeader {
  const { command, seq } = requestHeader(bytes);
  if (command === undefined || seq === undefined) throw new RefusedRequest("RPC header is missing Command or Seq");
  return { command, seq };
}

export function decodeResponseHeader(bytes: Uint8Array): ResponseHeader {
  const { error, seq } = responseHeader(bytes);
  if (seq === undefined) throw new RefusedRequest("RPC header is missing Seq");
  return { error, seq };
}

// ---- request bodies

export const textMap = field.map(field.lossyText, field.lossyText);

export const decodeHandshake = decoder(field.struct({ version: field.i32 }));
export const decodeStop = decoder(field.only("Stop", field.u64));
export const decodeForceLeave = decoder(field.struct({ node: field.text, prune: field.bool }));
export const decodeJoin = decoder(field.struct({ existing: field.list(field.text), replay: field.bool }));
export const decodeMetrics = decoder(field.struct({ serfNames: field.bool }));
export const decodeFilter = decoder<FilterBody>(field.struct({ tags: textMap, status: field.text, name: field.text }));
export const decodeTags = decoder(
  field.struct({
    set: { name: "Tags", read: textMap },
    remove: { name: "DeleteTags", read: field.list(field.text) },
  }),
);

/** Decodes a body with a single text field: `AuthKey`, `Type`, `LogLevel` or `Node`. */
export function decodeText(bytes: Uint8Array, name: string): string {
  return decoder(field.only(name, field.text))(bytes);
}

/** Patterns for tags, status and name. An empty pattern for status or name matches everything. */
export interface FilterBody {
  readonly tags: Readonly<Record<string, string>>;
  readonly status: string;
  readonly name: string;
}

// ---- member records

export function memberBody(member: Member): MsgpackInput {
  // The writer sorts the keys, which is quickest when they are in order.
  return {
    Addr: addressBytes(member.address) ?? new Uint8Array(0),
    DelegateCur: member.delegateCur,
    DelegateMax: member.delegateMax,
    DelegateMin: member.delegateMin,
    Name: member.name,
    Port: member.port,
    ProtocolCur: member.protocolCur,
    ProtocolMax: member.protocolMax,
    ProtocolMin: member.protocolMin,
    Status: member.status,
    Tags: wireTags(member),
    // Not in Serf, whose clients ignore it.
    ...(member.state === "suspect" ? { Suspect: true } : {}),
    ...(member.damped ? { Damped: true } : {}),
    ...(member.stopping ? { Stopping: true } : {}),
  };
}

const memberRecord = field.struct<MemberRecord>({
  name: field.lossyText,
  address: { name: "Addr", read: (reader) => addressText(field.bytes(reader)) },
  port: field.u16,
  tags: textMap,
  status: { read: field.lossyText, missing: "none" },
  protocolMin: field.u8,
  protocolMax: field.u8,
  protocolCur: field.u8,
  delegateMin: field.u8,
  delegateMax: field.u8,
  delegateCur: field.u8,
  isSuspect: { name: "Suspect", read: field.bool },
  isDamped: { name: "Damped", read: field.bool },
  isStopping: { name: "Stopping", read: field.bool },
});
export const memberRecords = field.appended(field.list(memberRecord));

// ---- other response bodies

export const decodeMembers = decoder(field.only("Members", memberRecords));
export const decodeNum = decoder(field.only("Num", field.i32));
/** Decodes the groups of `stats`. */
export const decodeGroups = decoder(field.map(field.lossyText, textMap));
