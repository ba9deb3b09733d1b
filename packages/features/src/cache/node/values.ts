/**
 * The stored form of a value: a text with one byte in each character. It is compact on the heap, and a read needs no copy. An ASCII
 * string, as Keyv passes it, is its own form. Any other value is a mark and the bytes of `encodeValue`.
 */

import { tooLarge } from "@hearsay/node/values/encode";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";

const MARK = "\x01";

/** @throws NodeError BAD_VALUE, VALUE_TOO_LARGE */
export function textOf(value: unknown, maxBytes: number): string | undefined {
  const isOwnForm = typeof value === "string" && value[0] !== MARK && Buffer.byteLength(value) === value.length;
  const text = isOwnForm ? value : MARK + encodeValue(value, maxBytes).toString("latin1");
  if (text.length > maxBytes) throw tooLarge(maxBytes);
  // `undefined` has no bytes.
  return text === MARK ? undefined : text;
}

export function valueIn(text: string | undefined): unknown {
  return text?.[0] === MARK ? decodeValue(Buffer.from(text.slice(1), "latin1")) : text;
}
