/**
 * Messages that change the encryption keys of other zones, in MessagePack. They travel on streams, as a request and its reply:
 *
 *     member ──request──> bridge ──request──> bridge of another zone ──Serf's key query──> its members
 *
 *     0xf0   kind 6, u8   request or reply
 *
 * The bridge that changes keys first gives out a token, and carries out one change for it. So a recorded request has no effect.
 *
 * Structures are arrays of their fields in the order below. Later versions may append fields.
 */

import { emptyBytes, levelsMessageType } from "@hearsay/core";
import type { DeviceKeyCount, KeyResult } from "@hearsay/mesh/model/key-result";
import type { KeyOperation } from "@hearsay/serf";
import { field, Writer } from "@hearsay/wire";
import { messageKind } from "./messages.ts";

export interface ZoneKeyRequest {
  /** The zone whose keys are meant. Empty: the receiver, a bridge, names the other zones. */
  readonly zone: string;
  /** `begin`: the reply is a token for a change. */
  readonly operation: KeyOperation | "begin";
  /** Empty for `list` and `begin`. */
  readonly key: Uint8Array;
  /** 0 for `list` and `begin`. */
  readonly token: number;
  /** With signed claims: the sender's signature of the other fields and of the receiver's name. */
  readonly signature?: Uint8Array | undefined;
}

/** Result of a key operation in one zone. */
export interface ZoneKeyResult extends Omit<KeyResult, "ok" | "zones" | "devices" | "failed"> {
  /** Null: the zone has no gateway. */
  readonly devices: DeviceKeyCount | null;
  /** Undefined: no member has failed. */
  readonly failed?: readonly string[] | undefined;
  /** The zones that this zone has lost. Undefined: none. */
  readonly lost?: readonly string[] | undefined;
}

export interface ReachableZone {
  readonly zone: string;
  /** Why its keys cannot be changed now. Empty: they can. */
  readonly problem: string;
}

export type ZoneKeyReply =
  /** Why the zone has not carried out the request. */
  | { readonly type: "refusal"; readonly reason: string }
  | { readonly type: "zones"; readonly zones: readonly ReachableZone[] }
  | { readonly type: "result"; readonly result: ZoneKeyResult }
  /** A random number: 1 … 2^53 - 1. */
  | { readonly type: "token"; readonly token: number };

const operations = ["list", "install", "use", "remove", "begin"] as const;
const replyTypes = ["refusal", "zones", "result", "token"] as const;

/** Longest key that a request may have: bytes. The members check the length themselves. */
const maxKeyBytes = 64;
const maxZones = 4096;
/** Limit of different keys in a zone. A reply with more is refused, because a key that is in use must not be missing. */
const maxKeys = 4096;
/** Limit of members that a reply names; their total number is in the counts. */
const maxNamed = 100;
/** Longer texts are cut: characters. */
const maxTextLength = 500;

const text = field.checked(field.lossyText, ({ length }) => length <= maxTextLength);
const counts = field.map(text, field.u32, maxKeys);
const requestTable = field.struct({
  zone: field.text,
  operation: field.oneOf(operations),
  key: field.lastNotNull(field.bytesOrNull),
  token: field.u53,
  signature: (reader) => reader.blobCopy() ?? undefined,
});
const resultTable = field.struct<ZoneKeyResult>({
  error: text,
  nodes: field.u32,
  responses: field.u32,
  errors: field.u32,
  messages: field.map(text, text, maxNamed),
  silent: field.list(text, maxNamed),
  keys: counts,
  primaryKeys: counts,
  devices: field.nullable(field.struct({ keys: counts, incomplete: field.list(text, maxNamed) })),
  failed: { read: field.list(text, maxNamed), missing: undefined },
  lost: { read: field.list(text, maxNamed), missing: undefined },
});
const replyTable = field.struct({
  type: { read: field.oneOf(replyTypes), missing: undefined },
  reason: text,
  zones: field.list(field.struct<ReachableZone>({ zone: text, problem: text }), maxZones),
  result: { read: resultTable, missing: undefined },
  token: field.u53,
});

export function encodeZoneKeyRequest({ zone, operation, key, token, signature }: ZoneKeyRequest): Uint8Array {
  const writer = start().array(signature ? 5 : 4);
  writer.text(zone).uint(operations.indexOf(operation)).bytes(key).uint(token);
  return (signature ? writer.bytes(signature) : writer).finish();
}

/** Undefined if the message is malformed. */
export function decodeZoneKeyRequest(message: Uint8Array): ZoneKeyRequest | undefined {
  const request = field.decode(requestTable, message, 2);
  const key = request?.key ?? emptyBytes;
  return request && key.length <= maxKeyBytes ? { ...request, key } : undefined;
}

export function encodeZoneKeyReply(reply: ZoneKeyReply): Uint8Array {
  const writer = start().array(5).uint(replyTypes.indexOf(reply.type));
  writer.text(reply.type === "refusal" ? short(reply.reason) : "");
  const zones = reply.type === "zones" ? reply.zones : [];
  writer.array(zones.length);
  for (const { zone, problem } of zones) writer.array(2).text(zone).text(short(problem));
  if (reply.type === "result") writeResult(writer, reply.result);
  else writer.nil();
  return writer.uint(reply.type === "token" ? reply.token : 0).finish();
}

/** Undefined if the message is malformed. */
export function decodeZoneKeyReply(message: Uint8Array): ZoneKeyReply | undefined {
  const reply = field.decode(replyTable, message, 2);
  if (!reply) return undefined;
  const { type, reason, zones, result, token } = reply;
  if (type === "result") return result && { type, result };
  if (type === "token") return { type, token };
  return type === "zones" ? { type, zones } : type && { type, reason };
}

function start(): Writer {
  return new Writer().byte(levelsMessageType).byte(messageKind.keys);
}

function writeResult(writer: Writer, result: ZoneKeyResult): void {
  const { error, nodes, responses, errors, messages, silent, keys, primaryKeys, devices, failed, lost } = result;
  writer
    .array(lost ? 11 : failed ? 10 : 9)
    .text(short(error))
    .uint(nodes)
    .uint(responses)
    .uint(errors);
  const named = Object.entries(messages).slice(0, maxNamed);
  writer.map(named.length);
  for (const [name, message] of named) writer.text(name).text(short(message));
  writeNames(writer, silent);
  writeCounts(writer, keys);
  writeCounts(writer, primaryKeys);
  if (devices) writeDevices(writer, devices);
  else writer.nil();
  if (failed || lost) writeNames(writer, failed ?? []);
  if (lost) writeNames(writer, lost);
}

function writeNames(writer: Writer, names: readonly string[]): void {
  writer.array(Math.min(names.length, maxNamed));
  for (const name of names.slice(0, maxNamed)) writer.text(name);
}

function writeDevices(writer: Writer, { keys, incomplete }: DeviceKeyCount): void {
  writeCounts(writer.array(2), keys);
  writeNames(writer, incomplete.map(short));
}

function writeCounts(writer: Writer, byKey: Readonly<Record<string, number>>): void {
  const entries = Object.entries(byKey);
  writer.map(entries.length);
  for (const [key, count] of entries) writer.text(key).uint(count);
}

function short(text: string): string {
  return text.slice(0, maxTextLength);
}
