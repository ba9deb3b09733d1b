/**
 * Fast decoder for the form in which Go encodes messages: all keys in byte order, old raw form, shortest integers. At the first
 * difference it returns `unusual`, and the caller decodes the message again with the tolerant `Reader`. `Reader` accepts
 * everything that the cursor accepts, with the same result.
 */

import type { Constant } from "../msgpack/constant.ts";

/** Length of a nil blob. */
export const nilBlob = -1;
/** Not the form that Go encodes: use `Reader`. */
const unusual = -2;

export class MessageCursor {
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;
  end = 0;
  /** View of all `bytes`, set by `attach`. */
  private words: DataView = new DataView(new ArrayBuffer(0));

  reset(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
  }

  /** Skips the next byte if it is the expected one. Returns whether it is. */
  byte(expected: number): boolean {
    if (this.at >= this.end || this.bytes[this.at] !== expected) return false;
    this.at++;
    return true;
  }

  /** Skips the next bytes if they are the expected ones. Returns whether they are. */
  constant(expected: Uint8Array): boolean {
    const { bytes, at } = this;
    const length = expected.length;
    if (at + length > this.end) return false;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== expected[i]) return false;
    this.at = at + length;
    return true;
  }

  /** Prepares `bytes` for `key`. The view is worth its cost if many fields are read from the same bytes. */
  attach(bytes: Uint8Array): void {
    this.words = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Same as `constant`, but compares 32-bit words of the attached bytes. At least three more bytes must follow. */
  key(expected: Constant): boolean {
    const { words, at } = this;
    const { words: wanted, length } = expected;
    const last = wanted.length - 1;
    if (at + 4 * wanted.length > this.end) return false;
    for (let i = 0; i < last; i++) if (words.getInt32(at + 4 * i, true) !== wanted[i]) return false;
    if (((words.getInt32(at + 4 * last, true) ^ wanted[last]!) & expected.lastMask) !== 0) return false;
    this.at = at + length;
    return true;
  }

  /** An unsigned integer up to 32 bits, or `unusual`. */
  uint(): number {
    const { bytes, at, end } = this;
    if (at >= end) return unusual;
    const code = bytes[at]!;
    if (code <= 0x7f) {
      this.at = at + 1;
      return code;
    }
    if (code === 0xcd && at + 2 < end) {
      this.at = at + 3;
      return (bytes[at + 1]! << 8) | bytes[at + 2]!;
    }
    if (code === 0xce && at + 4 < end) {
      this.at = at + 5;
      return ((bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!) >>> 0;
    }
    if (code === 0xcc && at + 1 < end) {
      this.at = at + 2;
      return bytes[at + 1]!;
    }
    return unusual;
  }

  /** Length of the text or bytes that begin at `at` after this call; or `nilBlob`, or `unusual`. */
  blob(): number {
    const { bytes, at, end } = this;
    if (at >= end) return unusual;
    const code = bytes[at]!;
    if (code >= 0xa0 && code <= 0xbf) {
      const length = code & 0x1f;
      this.at = at + 1;
      return at + 1 + length <= end ? length : unusual;
    }
    if (code === 0xc0) {
      this.at = at + 1;
      return nilBlob;
    }
    if (code === 0xda && at + 2 < end) {
      const length = (bytes[at + 1]! << 8) | bytes[at + 2]!;
      this.at = at + 3;
      return at + 3 + length <= end ? length : unusual;
    }
    return unusual;
  }
}
