/** Encodes and decodes key requests and responses: the payloads of Serf's key queries and of their responses. */
import { field, Writer } from "@hearsay/wire";
import { SerfType } from "../model/messages.ts";
import type { KeyUsage } from "../model/types.ts";

export interface KeyResponse {
  result: boolean;
  /** The reason for a failure, or a remark. */
  message: string;
  /** Only for `list`: base64. */
  keys: string[] | null;
  /** Only for `list`: base64; otherwise empty. */
  primaryKey: string;
  /** Serf's agents skip this field. */
  usage?: KeyUsage | undefined;
}

/** Limit of decoded keys, more than any keyring has; surplus entries are skipped. */
const maxListedKeys = 1024;

const viewOrEmpty: field.Field<Uint8Array> = (reader) => reader.blobView() ?? new Uint8Array(0);
/** Serf's agents skip the field `Signature`. */
const requestTable = field.struct({ key: viewOrEmpty, signature: { read: viewOrEmpty, missing: undefined } });

const usageTable = field.struct<KeyUsage>({
  keys: field.map(field.lossyText, field.u32, maxListedKeys),
  countedMs: field.u53,
  longestPeriodMs: field.u53,
});

const responseTable = field.struct<KeyResponse>({
  result: field.bool,
  message: field.lossyText,
  keys: field.lastNotNull(field.nullable(field.firstOf(field.lossyText, maxListedKeys))),
  primaryKey: field.lossyText,
  usage: { read: usageTable, missing: undefined },
});

/** @param key raw bytes; empty for `list` */
export function encodeKeyRequest(key: Uint8Array, signature?: Uint8Array): Uint8Array {
  const writer = new Writer({ initialBytes: 64 }).byte(SerfType.keyRequest).map(signature ? 2 : 1);
  writer.text("Key").bytes(key);
  if (signature) writer.text("Signature").bytes(signature);
  return writer.finish();
}

/** The key and the signature, as views of the input; undefined if the payload is not a key request. */
export function readKeyRequest(
  payload: Uint8Array | null,
): { key: Uint8Array; signature: Uint8Array | undefined } | undefined {
  return payload?.[0] === SerfType.keyRequest ? field.decode(requestTable, payload, 1) : undefined;
}

export function encodeKeyResponse(response: KeyResponse): Uint8Array {
  const writer = new Writer({ initialBytes: 128 }).byte(SerfType.keyResponse).map(response.usage ? 5 : 4);
  writer.text("Keys").value(response.keys);
  writer.text("Message").text(response.message);
  writer.text("PrimaryKey").text(response.primaryKey);
  writer.text("Result").bool(response.result);
  if (response.usage) writeUsage(writer.text("Usage"), response.usage);
  return writer.finish();
}

function writeUsage(writer: Writer, { keys, countedMs, longestPeriodMs }: KeyUsage): void {
  const counts = Object.entries(keys);
  writer.array(3).map(counts.length);
  for (const [key, count] of counts) writer.text(key).uint(count);
  writer.uint(countedMs).uint(longestPeriodMs);
}

/** Undefined if the value is malformed. The caller checks the type byte. */
export function readKeyResponse(payload: Uint8Array): KeyResponse | undefined {
  return field.decode(responseTable, payload, 1);
}
