/**
 * The stored form of a value: a text with one byte in each character. It is compact on the heap, and a read needs no copy. An ASCII
 * string, as Keyv passes it, is its own form. Any other value is a mark and the bytes of `encodeValue`.
 */

import { types } from "node:util";
import { decodeValue, encodeValue } from "../../requests/node/value-codec.ts";

const MARK = "\x01";

/** @throws NodeError BAD_VALUE */
export function textOf(value: unknown): string | undefined {
  if (typeof value === "string" && value[0] !== MARK && Buffer.byteLength(value) === value.length) return value;
  const bytes = encodeValue(value);
  return bytes.length > 0 ? MARK + bytes.toString("latin1") : undefined;
}

export function valueIn(text: string | undefined): unknown {
  return text?.[0] === MARK ? decodeValue(Buffer.from(text.slice(1), "latin1")) : text;
}

/** Whether a value that `textOf` has accepted contains a `Set` or a `Map`, which JSON turns into `{}`. */
export function hasCollection(value: unknown): boolean {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || "toJSON" in value) return false;
  return types.isSet(value) || types.isMap(value) || Object.values(value).some(hasCollection);
}
