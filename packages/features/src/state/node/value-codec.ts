/**
 * The stored form of the values of replicated state. The first byte is the type; a value of another program without such a
 * byte is returned as bytes.
 *
 *     0x00   bytes
 *     0x01   the text of `encodeText` in UTF-8
 */

import { types } from "node:util";
import { NodeError } from "@hearsay/node/api/errors";
import { decodeText } from "@hearsay/node/values/decode";
import { encodeText, type Rules, tooLarge } from "@hearsay/node/values/encode";
import type { StateValue } from "./state-api.ts";

const Type = { bytes: 0, json: 1 } as const;
/** Deepest nesting of arrays and objects. A deeper one is a mistake, or would exhaust the stack. */
const MAX_DEPTH = 200;

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Encodes a value into new bytes.
 * @param maxBytes largest size as stored
 * @param allocate makes the bytes
 * @throws NodeError BAD_VALUE, VALUE_TOO_LARGE
 */
export function encodeValue(
  value: unknown,
  maxBytes = Number.POSITIVE_INFINITY,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
  rules: Rules = "data",
): Uint8Array {
  // Accepts a Uint8Array of any realm: some test runners have their own class.
  const isBytes = types.isUint8Array(value);
  const content = isBytes ? value : Buffer.from(encodeText(value, { rules, maxBytes, maxDepth: MAX_DEPTH }));
  if (!isBytes && content.length === 0)
    throw new NodeError("BAD_VALUE", "value is undefined; use null for an empty value", { option: "value" });
  if (content.length >= maxBytes) throw tooLarge(maxBytes);
  const stored = allocate(1 + content.length);
  stored[0] = isBytes ? Type.bytes : Type.json;
  stored.set(content, 1);
  return stored;
}

/** @param stored not changed; the result is a copy */
export function decodeValue(stored: Uint8Array): StateValue {
  if (stored[0] === Type.bytes) return copyOf(stored.subarray(1));
  if (stored[0] !== Type.json) return copyOf(stored);
  try {
    const value = decodeText(decoder.decode(stored.subarray(1)), MAX_DEPTH);
    // A value that is nested too deep can be parsed, but exhausts the stack when a program converts it to JSON, compares or
    // copies it. Each level needs two brackets.
    if (stored.length <= 2 * MAX_DEPTH || !isTooDeep(value)) return value as StateValue;
  } catch {
    // The first byte matched, but the rest is malformed.
  }
  return copyOf(stored);
}

/** Unlike the result of `Buffer.from`, the copy has an `ArrayBuffer` of its own. */
function copyOf(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Whether a value is nested deeper than `encodeValue` allows. `decodeText` checks the values that contain more than JSON. */
function isTooDeep(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  const isArray = Array.isArray(value);
  if (!isArray && Object.getPrototypeOf(value) !== Object.prototype) return false;
  if (depth >= MAX_DEPTH) return true;
  for (const part of isArray ? value : Object.values(value)) if (isTooDeep(part, depth + 1)) return true;
  return false;
}
