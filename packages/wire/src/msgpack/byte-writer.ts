/**
 * Functions that write MessagePack fields into a byte array. Constants are written as 32-bit words, so up to three bytes
 * after a field are overwritten with arbitrary values. The caller provides this space, and the next field covers it.
 */

import { encodeUtf8 } from "../bytes/utf8.ts";
import type { Constant } from "./constant.ts";

export class ByteWriter {
  readonly bytes: Uint8Array;
  readonly memory: ArrayBufferLike;
  readonly view: DataView;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.memory = bytes.buffer;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}

// Each function writes at `offset` and returns the offset after the field.

export function put(constant: Constant, writer: ByteWriter, offset: number): number {
  const { words } = constant;
  const { view } = writer;
  for (let i = 0; i < words.length; i++) view.setInt32(offset + 4 * i, words[i]!, true);
  return offset + constant.length;
}

export function putText(text: string, writer: ByteWriter, offset: number): number {
  const { bytes } = writer;
  const encoded = encodeUtf8(text);
  return putBytes(encoded, bytes, putBlobHead(encoded.length, bytes, offset));
}

/** Bytes in the old raw form, or nil. */
export function putBlob(blob: Uint8Array | null, writer: ByteWriter, offset: number): number {
  const { bytes } = writer;
  if (blob === null) {
    bytes[offset] = 0xc0;
    return offset + 1;
  }
  return putBytes(blob, bytes, putBlobHead(blob.length, bytes, offset));
}

/** The head of a text or of bytes: type and length. */
export function putBlobHead(length: number, target: Uint8Array, offset: number): number {
  if (length <= 31) {
    target[offset] = 0xa0 | length;
    return offset + 1;
  }
  if (length <= 0xffff) {
    target[offset] = 0xda;
    target[offset + 1] = length >>> 8;
    target[offset + 2] = length;
    return offset + 3;
  }
  target[offset] = 0xdb;
  target[offset + 1] = length >>> 24;
  target[offset + 2] = length >>> 16;
  target[offset + 3] = length >>> 8;
  target[offset + 4] = length;
  return offset + 5;
}

/** The bytes without a head. */
export function putBytes(bytes: Uint8Array, target: Uint8Array, offset: number): number {
  const length = bytes.length;
  // Above this length, the native method is faster than the loop.
  if (length > 32) target.set(bytes, offset);
  else for (let i = 0; i < length; i++) target[offset + i] = bytes[i]!;
  return offset + length;
}

/** An unsigned 32-bit integer in its shortest form. */
export function putUint(value: number, target: Uint8Array, offset: number): number {
  if (value <= 0x7f) {
    target[offset] = value;
    return offset + 1;
  }
  if (value <= 0xff) {
    target[offset] = 0xcc;
    target[offset + 1] = value;
    return offset + 2;
  }
  if (value <= 0xffff) {
    target[offset] = 0xcd;
    target[offset + 1] = value >>> 8;
    target[offset + 2] = value;
    return offset + 3;
  }
  target[offset] = 0xce;
  target[offset + 1] = value >>> 24;
  target[offset + 2] = value >>> 16;
  target[offset + 3] = value >>> 8;
  target[offset + 4] = value;
  return offset + 5;
}
