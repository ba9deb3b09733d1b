/** Encodes and decodes key requests and responses: the payloads of Serf's key queries and of their responses. */
import { Reader, Writer } from "@hearsay/wire";
import { SerfType } from "./messages.ts";

export interface KeyResponse {
  result: boolean;
  /** The reason for a failure, or a remark. */
  message: string;
  /** Only for `list`: base64. */
  keys: string[] | null;
  /** Only for `list`: base64; otherwise empty. */
  primaryKey: string;
}

/** Limit of decoded keys, more than any keyring has; surplus entries are skipped. */
const maxListedKeys = 1024;

/** Serf's agents and earlier versions skip the field `Signature`. */
const requestFields = ["Key", "Signature"] as const;
const responseFields = ["Result", "Message", "Keys", "PrimaryKey"] as const;

/** @param key raw bytes; empty for `list` */
export function encodeKeyRequest(key: Uint8Array, signature?: Uint8Array): Uint8Array {
  const writer = new Writer({ initialBytes: 64 }).byte(SerfType.keyRequest).map(signature ? 2 : 1);
  writer.text("Key").bytes(key);
  if (signature) writer.text("Signature").bytes(signature);
  return writer.finish();
}

/** The key, a view of the input; undefined if the payload is not a key request. */
export function readKeyRequest(payload: Uint8Array | null): Uint8Array | undefined {
  return readSignedKeyRequest(payload)?.key;
}

/** As `readKeyRequest`, with the signature if there is one. */
export function readSignedKeyRequest(
  payload: Uint8Array | null,
): { key: Uint8Array; signature?: Uint8Array } | undefined {
  if (payload?.[0] !== SerfType.keyRequest) return undefined;
  const reader = new Reader(payload, 1);
  const request: { key: Uint8Array; signature?: Uint8Array } = { key: new Uint8Array(0) };
  reader.struct(requestFields, (field) => {
    request[field === 0 ? "key" : "signature"] = reader.blobView() ?? new Uint8Array(0);
  });
  return reader.ok ? request : undefined;
}

export function encodeKeyResponse(response: KeyResponse): Uint8Array {
  const writer = new Writer({ initialBytes: 128 }).byte(SerfType.keyResponse).map(4);
  writer.text("Keys");
  if (response.keys === null) writer.nil();
  else {
    writer.array(response.keys.length);
    for (const key of response.keys) writer.text(key);
  }
  writer.text("Message").text(response.message);
  writer.text("PrimaryKey").text(response.primaryKey);
  writer.text("Result").bool(response.result);
  return writer.finish();
}

/** Undefined if the value is malformed. The caller checks the type byte. */
export function readKeyResponse(payload: Uint8Array): KeyResponse | undefined {
  const reader = new Reader(payload, 1);
  const response: KeyResponse = { result: false, message: "", keys: null, primaryKey: "" };
  reader.struct(responseFields, (field) => {
    if (field === 0) response.result = reader.bool();
    else if (field === 1) response.message = reader.textLossy();
    else if (field === 3) response.primaryKey = reader.textLossy();
    else {
      const count = reader.array();
      if (count < 0) return;
      response.keys = [];
      for (let i = 0; i < count && reader.ok; i++) {
        const key = reader.textLossy();
        if (response.keys.length < maxListedKeys) response.keys.push(key);
      }
    }
  });
  return reader.ok ? response : undefined;
}
