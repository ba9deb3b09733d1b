/**
 * Encodes and decodes the values of replicated state. The first byte is the type; a value of another program without such a
 * byte is returned as bytes.
 *
 *     0x00   bytes
 *     0x01   JSON in UTF-8
 */

import { types } from "node:util";
import { type Instances, MAX_DEPTH, plainCopy, tooLarge } from "./plain-copy.ts";
import type { JsonValue, StateValue } from "./state-api.ts";

const Kind = { bytes: 0, json: 1 } as const;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Encodes a value into new bytes.
 * @param mostBytes largest size as stored
 * @param allocate makes the bytes
 * @throws NodeError BAD_VALUE, with the part of the value that JSON cannot hold; VALUE_TOO_LARGE
 */
export function encodeValue(
  value: unknown,
  mostBytes = Number.POSITIVE_INFINITY,
  allocate = (length: number): Uint8Array => new Uint8Array(length),
  instances: Instances = "refuse",
): Uint8Array {
  // Accepts a Uint8Array of any realm: some test runners have their own class.
  const isBytes = types.isUint8Array(value);
  const content = isBytes ? value : encoder.encode(JSON.stringify(plainCopy(value, mostBytes, instances)));
  if (content.length >= mostBytes) throw tooLarge(mostBytes);
  const stored = allocate(1 + content.length);
  stored[0] = isBytes ? Kind.bytes : Kind.json;
  stored.set(content, 1);
  return stored;
}

/** @param stored not changed; the result is a copy */
export function decodeValue(stored: Uint8Array): StateValue {
  if (stored[0] === Kind.bytes) return stored.slice(1);
  if (stored[0] !== Kind.json) return stored.slice();
  try {
    const text = decoder.decode(stored.subarray(1));
    // A value that is nested too deep can be parsed, but exhausts the stack when a program converts it to JSON, compares or
    // copies it.
    if (!isTooDeep(text)) return JSON.parse(text) as JsonValue;
  } catch {
    // The first byte matched, but the rest is not JSON.
  }
  return stored.slice();
}

/** Whether the JSON is nested deeper than `encodeValue` allows. */
function isTooDeep(text: string): boolean {
  // Each level needs two brackets.
  if (text.length <= 2 * MAX_DEPTH) return false;
  let depth = 0;
  let quoted = false;
  for (let i = 0; i < text.length; i++) {
    const letter = text[i];
    if (letter === '"') quoted = !quoted;
    else if (quoted) i += letter === "\\" ? 1 : 0;
    else if (letter === "[" || letter === "{") depth++;
    else if (letter === "]" || letter === "}") depth--;
    if (depth > MAX_DEPTH) return true;
  }
  return false;
}
