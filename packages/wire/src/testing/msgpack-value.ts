/**
 * Reads any MessagePack value, for tests that do not know its structure. Depth and number of values are
 * limited.
 */

import { copyOf } from "../bytes/byte-views.ts";
import { readUtf8 } from "../bytes/utf8.ts";
import { maxMsgpackDepth } from "../checks/limits.ts";
import type { Reader } from "../msgpack/msgpack-reader.ts";

/** An extension value. Neither memberlist nor Serf sends any. */
interface MsgpackExtension {
  readonly extension: number;
  readonly bytes: Uint8Array;
}

/** Any value. Raw and str become text if they are UTF-8, otherwise bytes. Integers beyond 2⁵³−1 are bigints. */
export type MsgpackValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | MsgpackExtension
  | MsgpackValue[]
  | Map<MsgpackValue, MsgpackValue>;

interface ValueLimits {
  /** Levels of nesting. Default and maximum 32. */
  readonly maxDepth?: number;
  /** Total number of values, including keys. Default 65,536. */
  readonly maxItems?: number;
}

/** Reads one value as a copy. Undefined if it is malformed or exceeds a limit; the reader's `failure` has the reason. */
export function readValue(reader: Reader, limits: ValueLimits = {}): MsgpackValue | undefined {
  const remainingBytes = { items: limits.maxItems ?? 65_536 };
  const value = anyValue(reader, Math.min(limits.maxDepth ?? maxMsgpackDepth, maxMsgpackDepth), remainingBytes);
  return reader.failure === undefined ? value : undefined;
}

function anyValue(reader: Reader, depth: number, remainingBytes: { items: number }): MsgpackValue {
  if (--remainingBytes.items < 0) {
    reader.fail("field-range");
    return null;
  }
  const kind = reader.peek();
  switch (kind) {
    case "nil":
      reader.tryNil();
      return null;
    case "bool":
      return reader.bool();
    case "int":
      return reader.integer(false);
    case "float":
      return reader.float();
    case "text":
      return textOrBytes(reader);
    case "bytes":
      return reader.blobCopy();
    case "extension":
      return anyExtension(reader);
    case "array":
    case "map":
      if (depth <= 0) {
        reader.fail("msgpack-too-deep");
        return null;
      }
      return kind === "array" ? anyArray(reader, depth - 1, remainingBytes) : anyMap(reader, depth - 1, remainingBytes);
    case "none":
      reader.fail(reader.remaining === 0 ? "msgpack-truncated" : "msgpack-invalid");
      return null;
  }
}

function textOrBytes(reader: Reader): string | Uint8Array | null {
  const length = reader.blobHead();
  if (length < 0) return null;
  const start = reader.offset;
  reader.offset += length;
  return readUtf8(reader.bytes, start, reader.offset) ?? copyOf(reader.bytes, start, reader.offset);
}

function anyExtension(reader: Reader): MsgpackExtension | null {
  const { bytes, offset } = reader;
  const code = bytes[offset]!;
  // Bytes up to and including the type: 0xc7 … 0xc9 have a length of 1, 2 or 4 bytes, the fixed sizes have none.
  const head = code === 0xc7 ? 3 : code === 0xc8 ? 4 : code === 0xc9 ? 6 : 2;
  reader.skip();
  if (reader.failure !== undefined) return null;
  const extension = (bytes[offset + head - 1]! << 24) >> 24;
  return { extension, bytes: copyOf(bytes, offset + head, reader.offset) };
}

function anyArray(reader: Reader, depth: number, remainingBytes: { items: number }): MsgpackValue[] {
  const count = reader.array();
  const items: MsgpackValue[] = [];
  for (let i = 0; i < count && reader.failure === undefined; i++) items.push(anyValue(reader, depth, remainingBytes));
  return items;
}

function anyMap(reader: Reader, depth: number, remainingBytes: { items: number }): Map<MsgpackValue, MsgpackValue> {
  const count = reader.map();
  const items = new Map<MsgpackValue, MsgpackValue>();
  for (let i = 0; i < count && reader.failure === undefined; i++) {
    const key = anyValue(reader, depth, remainingBytes);
    items.set(key, anyValue(reader, depth, remainingBytes));
  }
  return items;
}
