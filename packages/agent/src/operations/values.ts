/**
 * The shapes of a value that a user stores or sends: anything that JSON can hold, or bytes. The RPC has the fields `Json`, with the text of
 * a JSON document, and `Bytes`. HTTP has `value` and `valueBase64`.
 */
import { roundedInteger } from "../rounded-integer.ts";
import { Refusal } from "./refusal.ts";
import * as s from "./shape.ts";

type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
type Value = Json | Uint8Array;

/** Longest value of a request, as JSON or bytes. With the other fields it must fit the RPC's limit of 256 KiB. */
export const MAX_SENT_VALUE_BYTES = 255 * 1024;

const noValue = () => new Refusal(400, "BAD_REQUEST", "The value is neither JSON nor bytes");

const http = s.parts(
  {
    value: s.optional({ ...s.text("The value: anything that JSON can hold."), type: { kind: "any" } } as s.Shape<Json>),
    valueBase64: s.optional({ ...s.text("Instead of `value`: bytes, in base64."), type: { kind: "base64" } }),
  },
  ({ value, valueBase64 }): Value => {
    if ((value === undefined) === (valueBase64 === undefined)) {
      throw new Refusal(400, "BAD_REQUEST", "value and valueBase64: give one of them");
    }
    return valueBase64 === undefined ? (value as Json) : Uint8Array.from(Buffer.from(valueBase64, "base64"));
  },
  (value: Value) => (value instanceof Uint8Array ? { valueBase64: Buffer.from(value).toString("base64") } : { value }),
);

/** A value that may be missing. @param prefix of the names of its fields in the RPC */
export function optionalValue(prefix = ""): s.Compound<Value | undefined> {
  const [json, bytes] = [`${prefix}Json`, `${prefix}Bytes`];
  const join = (parts: Readonly<Record<string, unknown>>) => {
    if (parts[bytes] !== undefined || parts[json] === undefined) return parts[bytes] as Uint8Array | undefined;
    try {
      return JSON.parse(parts[json] as string) as Json;
    } catch {
      throw noValue();
    }
  };
  const split = (value?: Value) =>
    value instanceof Uint8Array ? { [bytes]: value } : { [json]: JSON.stringify(value) };
  return { rpc: { fields: { [json]: s.optional(s.text()), [bytes]: s.optional(s.bytes()) }, join, split }, http };
}

const { rpc } = optionalValue();

function required(parts: Readonly<Record<string, unknown>>): Value {
  const value = rpc.join(parts);
  if (value === undefined) throw noValue();
  return value;
}

/** A value in an answer. */
export const value: s.Compound<Value> = { rpc: { ...rpc, join: required }, http };

/** A value in a request. The client refuses one that no request can hold, and the agent an integer that it would round. */
export const sentValue: s.Compound<Value> = {
  rpc: {
    fields: rpc.fields,
    join(parts) {
      const sent = required(parts);
      const rounded = sent instanceof Uint8Array ? undefined : roundedInteger(parts.Json as string);
      if (rounded !== undefined) throw new Refusal(400, "BAD_REQUEST", `The value is not exact: ${rounded}`);
      return sent;
    },
    split(sent) {
      const parts = rpc.split(sent);
      const bytes = Buffer.byteLength((parts.Json ?? parts.Bytes) as string | Uint8Array);
      if (bytes <= MAX_SENT_VALUE_BYTES) return parts;
      const problem = `a value of ${bytes} bytes is too large: a request takes ${MAX_SENT_VALUE_BYTES}`;
      throw new Refusal(413, "BODY_TOO_LARGE", problem);
    },
  },
  http,
};
