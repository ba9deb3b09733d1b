/**
 * The codec for JSON values with bytes at any depth. A value without bytes is its JSON text, and `undefined` is empty. Otherwise:
 *
 *     0x00, length of the text (uint32), JSON text, all bytes in the order of the text
 *
 * In that text the string "\0" + length stands for bytes, and a string of the value that begins with "\0" gets a second one.
 */

import { types } from "node:util";
import { NodeError } from "@hearsay/node/api/errors";

/** Deepest nesting of arrays and objects. A cycle exceeds it, too. */
const MAX_DEPTH = 500;
const MARK = "\0";
const HEAD_BYTES = 5;

type Holder = Record<string, unknown>;

/**
 * Encodes a value by the rules of `JSON.stringify`. Typed arrays, `DataView` and `ArrayBuffer` count as bytes, and are copied.
 * @throws NodeError BAD_VALUE
 */
export function encodeValue(value: unknown): Buffer {
  try {
    if (!hasBytes(value, 0)) return Buffer.from(JSON.stringify(value) ?? "");
    const blocks: Uint8Array[] = [];
    const text = Buffer.from(JSON.stringify(marked(value, blocks, 0)));
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt32BE(text.length, 1);
    return Buffer.concat([head, text, ...blocks]);
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message.split("\n")[0] : String(cause);
    throw new NodeError("BAD_VALUE", `the value cannot be sent (${problem}); want JSON, with bytes at any depth`, {
      cause,
    });
  }
}

/**
 * Decodes the result of `encodeValue`. Bytes become new `Buffer`s.
 * @throws NodeError BAD_VALUE
 */
export function decodeValue(bytes: Uint8Array): unknown {
  if (bytes.length === 0) return undefined;
  const buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  try {
    if (buffer[0] !== 0) return JSON.parse(buffer.toString());
    let at = HEAD_BYTES + buffer.readUInt32BE(1);
    const restored = (value: unknown, depth: number): unknown => {
      if (typeof value === "string" && value[0] === MARK) {
        if (value[1] === MARK) return value.slice(1);
        const start = at;
        at += Number(value.slice(1));
        if (!(Number.isInteger(at) && at >= start && at <= buffer.length)) throw new RangeError("wrong length");
        return Buffer.from(buffer.subarray(start, at));
      }
      if (!isNested(value, depth)) return value;
      // `JSON.parse` makes `__proto__` an own property, so the assignment changes no prototype.
      for (const key of Object.keys(value)) value[key] = restored(value[key], depth + 1);
      return value;
    };
    return restored(JSON.parse(buffer.toString("utf8", HEAD_BYTES, at)), 0);
  } catch (cause) {
    throw new NodeError("BAD_VALUE", "the received value is malformed", { cause });
  }
}

function isNested(value: unknown, depth: number): value is Holder {
  if (typeof value !== "object" || value === null) return false;
  if (depth >= MAX_DEPTH) throw new RangeError(`it has a cycle, or over ${MAX_DEPTH} levels`);
  return true;
}

function bytesOf(value: object): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  // The first test spares plain objects a call into the runtime.
  return "byteLength" in value && types.isAnyArrayBuffer(value) ? new Uint8Array(value) : undefined;
}

function hasBytes(value: unknown, depth: number): boolean {
  if (!isNested(value, depth)) return false;
  if (Array.isArray(value)) return value.some((item) => hasBytes(item, depth + 1));
  if (bytesOf(value)) return true;
  if (typeof value.toJSON === "function") return hasBytes(value.toJSON(), depth + 1);
  for (const key in value) if (hasBytes(value[key], depth + 1)) return true;
  return false;
}

/** A copy of the value with marks for its bytes, which are added to `blocks`. */
function marked(value: unknown, blocks: Uint8Array[], depth: number): unknown {
  if (typeof value === "string") return value[0] === MARK ? MARK + value : value;
  if (!isNested(value, depth)) return value;
  if (Array.isArray(value)) return value.map((item) => marked(item, blocks, depth + 1));
  const bytes = bytesOf(value);
  if (bytes) {
    blocks.push(bytes);
    return MARK + bytes.length;
  }
  if (typeof value.toJSON === "function") return marked(value.toJSON(), blocks, depth + 1);
  if (types.isBoxedPrimitive(value)) return marked(value.valueOf(), blocks, depth);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, marked(item, blocks, depth + 1)]));
}
