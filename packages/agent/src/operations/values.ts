/**
 * The shapes of a value that a user stores or sends: anything that JSON can hold, or bytes. The RPC has the fields `Json`, with the text of
 * a JSON document, and `Bytes`. HTTP has `value` and `valueBase64`. A value that a program has written, such as a `Date`, is answered in its
 * JSON form.
 */
import { jsonFormOf } from "@hearsay/node/values/encode";
import { roundedInteger } from "../rounded-integer.ts";
import { Refusal } from "./refusal.ts";
import * as s from "./shape.ts";

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
type Value = Json | Uint8Array;

/** Longest value of a request, as JSON or bytes. With the other fields it must fit the RPC's limit of 256 KiB. */
export const MAX_SENT_VALUE_BYTES = 255 * 1024;

const badRequest = (problem: string) => new Refusal(400, "BAD_REQUEST", problem);
const noValue = () => badRequest("The value must be JSON or bytes");

// ---- HTTP

interface HttpFields {
  readonly value?: Json | undefined;
  readonly valueBase64?: string | undefined;
}

function fromHttp({ value, valueBase64 }: HttpFields): Value {
  if (value !== undefined && valueBase64 === undefined) return value;
  if (value === undefined && valueBase64 !== undefined) return Uint8Array.from(Buffer.from(valueBase64, "base64"));
  throw badRequest("specify either value or valueBase64");
}

function toHttp(value: Value): HttpFields {
  return value instanceof Uint8Array ? { valueBase64: Buffer.from(value).toString("base64") } : { value };
}

// Only HTTP has these two fields, so the MessagePack functions that they take from `s.text` are never called.
const jsonField = { ...s.text("The value: anything that JSON can hold."), type: { kind: "any" } } as s.Shape<Json>;
const base64Field: s.Shape<string> = { ...s.text("Instead of `value`: bytes, in base64."), type: { kind: "base64" } };

const httpFields = { value: s.optional(jsonField), valueBase64: s.optional(base64Field) };

// ---- RPC

interface RpcFields {
  readonly Json?: string | undefined;
  readonly Bytes?: Uint8Array | undefined;
}

const rpcFields = { Json: s.optional(s.text()), Bytes: s.optional(s.bytes()) };

/** `Bytes` wins if a message has both fields. Undefined if it has neither. */
function optionalFromRpc(fields: RpcFields): Value | undefined {
  if (fields.Bytes !== undefined) return fields.Bytes;
  if (fields.Json === undefined) return undefined;
  try {
    return JSON.parse(fields.Json) as Json;
  } catch {
    throw noValue();
  }
}

function fromRpc(fields: RpcFields): Value {
  const value = optionalFromRpc(fields);
  if (value === undefined) throw noValue();
  return value;
}

/** Also refuses JSON with an integer that a number cannot hold exactly. */
function exactFromRpc(fields: RpcFields): Value {
  const value = fromRpc(fields);
  if (value instanceof Uint8Array) return value;
  const rounded = roundedInteger(fields.Json!);
  if (rounded !== undefined) throw badRequest(`The value would lose precision: ${rounded}`);
  return value;
}

function toRpc(value: Value | undefined): RpcFields {
  return value instanceof Uint8Array ? { Bytes: value } : { Json: JSON.stringify(value) };
}

/** Also refuses a value that no request can hold. */
function limitedToRpc(value: Value): RpcFields {
  const fields = toRpc(value);
  const bytes = Buffer.byteLength(fields.Json ?? fields.Bytes!);
  if (bytes > MAX_SENT_VALUE_BYTES) {
    const problem = `the value is too large: ${bytes} bytes, but the limit per request is ${MAX_SENT_VALUE_BYTES}`;
    throw new Refusal(413, "BODY_TOO_LARGE", problem);
  }
  return fields;
}

// ---- shapes

const answered = (value: unknown) => (value instanceof Uint8Array ? value : (jsonFormOf(value) as Json));

const http = s.parts(httpFields, fromHttp, (value: unknown) => toHttp(answered(value)));

/** A value in an answer. */
export const value: s.Compound<Value, unknown> = {
  rpc: s.parts(rpcFields, fromRpc, (value: unknown) => toRpc(answered(value))),
  http,
};

/** A value in a request. The client refuses one that no request can hold, and the agent an integer that it would round. */
export const sentValue: s.Compound<Value> = {
  rpc: s.parts(rpcFields, exactFromRpc, limitedToRpc),
  http: s.parts(httpFields, fromHttp, toHttp),
};

/**
 * A value that may be missing.
 * @param prefix Precedes `Json` and `Bytes` in the names of the RPC's fields, so that one message can have two values.
 */
export function optionalValue(prefix = ""): s.Compound<Value | undefined, unknown> {
  const jsonName = `${prefix}Json`;
  const bytesName = `${prefix}Bytes`;
  return {
    rpc: {
      fields: { [jsonName]: rpcFields.Json, [bytesName]: rpcFields.Bytes },
      join: (fields) => optionalFromRpc({ Json: fields[jsonName], Bytes: fields[bytesName] } as RpcFields),
      split(value) {
        const fields = toRpc(answered(value));
        return { [jsonName]: fields.Json, [bytesName]: fields.Bytes };
      },
    },
    http,
  };
}
