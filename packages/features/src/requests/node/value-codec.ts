/**
 * The codec for JSON values with bytes at any depth. A value that needs no marks is its JSON text, and `undefined` is empty. Otherwise:
 *
 *     0x00, length of the text (uint32), JSON text, all bytes in the order of the text
 *
 * In that text the mark "\0" + length stands for bytes, and a string of the value that begins with "\0" gets a second one.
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
    if (isPlain(value, 0)) return Buffer.from(JSON.stringify(value) ?? "");
    const marks: Marks = { blocks: [], isUsed: false };
    const text = Buffer.from(JSON.stringify(marked(value, "", marks, 0)) ?? "");
    if (!marks.isUsed) return text;
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt32BE(text.length, 1);
    return Buffer.concat([head, text, ...marks.blocks]);
  } catch (cause) {
    const problem = cause instanceof Error ? cause.message.split("\n")[0] : String(cause);
    throw new NodeError(
      "BAD_VALUE",
      `the value cannot be sent (${problem}); only JSON values and Uint8Arrays are supported`,
      {
        cause,
      },
    );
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
  if (depth >= MAX_DEPTH) throw new RangeError(`it is circular or nested more than ${MAX_DEPTH} levels deep`);
  return true;
}

function bytesOf(value: object): Uint8Array | undefined {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  // The first test spares plain objects a call into the runtime.
  return "byteLength" in value && types.isAnyArrayBuffer(value) ? new Uint8Array(value) : undefined;
}

/** Only objects, functions and `BigInt`s are asked for their `toJSON` (ECMAScript, SerializeJSONProperty). */
function toJsonOf(value: unknown): ((key: string) => unknown) | undefined {
  const type = typeof value;
  const method = type === "object" || type === "function" || type === "bigint" ? (value as Holder)?.toJSON : undefined;
  return typeof method === "function" ? (method as (key: string) => unknown) : undefined;
}

/** Whether `JSON.stringify` alone can encode the value. Calls no `toJSON`, which could return bytes, and must run only once. */
function isPlain(value: unknown, depth: number): boolean {
  const toJson = toJsonOf(value);
  if (toJson) return toJson === Date.prototype.toJSON;
  if (typeof value !== "object" || value === null) return true;
  if (depth >= MAX_DEPTH) return false;
  if (Array.isArray(value)) return value.every((item) => isPlain(item, depth + 1));
  if (bytesOf(value)) return false;
  for (const key in value) if (!isPlain((value as Holder)[key], depth + 1)) return false;
  return true;
}

/** The bytes of a value, and whether its text has marks. */
interface Marks {
  readonly blocks: Uint8Array[];
  isUsed: boolean;
}

/** A copy of the value as plain data, with marks for its bytes. `key`: its name in its holder, for `toJSON`. */
function marked(original: unknown, key: string | number, marks: Marks, depth: number): unknown {
  const toJson = ArrayBuffer.isView(original) ? undefined : toJsonOf(original);
  const value = primitiveOf(toJson ? toJson.call(original, String(key)) : original);
  if (typeof value === "string" && value[0] === MARK) {
    marks.isUsed = true;
    return MARK + value;
  }
  // In the copy, a function named `toJSON` would be called.
  if (!isNested(value, depth)) return typeof value === "function" ? undefined : value;
  if (Array.isArray(value))
    return Array.from({ length: value.length }, (_, i) => marked(value[i], i, marks, depth + 1));
  const bytes = bytesOf(value);
  if (!bytes)
    return Object.fromEntries(Object.keys(value).map((name) => [name, marked(value[name], name, marks, depth + 1)]));
  marks.isUsed = true;
  marks.blocks.push(bytes);
  return MARK + bytes.length;
}

/** The content of a boxed primitive or of `JSON.rawJSON`. Other values stay as they are. */
function primitiveOf(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (types.isBoxedPrimitive(value) && !types.isSymbolObject(value)) return value.valueOf();
  const isRaw = "rawJSON" in value && (JSON as { isRawJSON?(value: unknown): boolean }).isRawJSON?.(value);
  return isRaw ? JSON.parse(value.rawJSON as string) : value;
}
