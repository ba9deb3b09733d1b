/**
 * MessagePack reader for the old and the new form of the format. It accepts everything that any version of Go's decoder accepts
 * (hashicorp/go-msgpack): text and bytes in any raw, str or bin form, integers of any width that fit, nil for everything, and
 * structures as arrays or as maps in any order with unknown keys.
 *
 * It never throws. The first error is stored in `failure`; from then on, all methods return zero values. So a caller can read a
 * whole structure and check `failure` once. Counts and lengths are compared with the available bytes before memory is
 * allocated.
 */

import { copyOf, viewOf } from "../bytes/byte-views.ts";
import { readUtf8, readUtf8Lossy } from "../bytes/utf8.ts";
import { maxMsgpackDepth } from "../checks/limits.ts";
import { Scanner } from "./msgpack-scanner.ts";

/** Why reading failed. These are drop reasons of `@hearsay/core`. */
type ReadFailure = "msgpack-invalid" | "msgpack-truncated" | "msgpack-too-deep" | "field-range" | "name-invalid";

/** Type of the next value. "none": end of the bytes, or an invalid byte. */
type MsgpackKind = "nil" | "bool" | "int" | "float" | "text" | "bytes" | "array" | "map" | "extension" | "none";

const scanner = new Scanner();

export class Reader {
  /** Not copied. */
  bytes: Uint8Array;
  /** Index of the next byte. */
  offset: number;
  /** Index after the last byte. */
  end: number;
  /** The first error. */
  failure: ReadFailure | undefined;

  constructor(bytes: Uint8Array = new Uint8Array(0), start = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.offset = start;
    this.end = end;
    this.failure = undefined;
  }

  /** Starts to read other bytes. */
  reset(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    this.bytes = bytes;
    this.offset = start;
    this.end = end;
    this.failure = undefined;
    return this;
  }

  get ok(): boolean {
    return this.failure === undefined;
  }

  /** Bytes not yet read. */
  get remaining(): number {
    return this.end - this.offset;
  }

  /** Stores the first failure and moves to the end. */
  fail(failure: ReadFailure): void {
    this.failure ??= failure;
    this.offset = this.end;
  }

  /** Type of the next value, without reading it. */
  peek(): MsgpackKind {
    if (this.offset >= this.end) return "none";
    const code = this.bytes[this.offset]!;
    if (code <= 0x7f || code >= 0xe0) return "int";
    if (code <= 0x8f) return "map";
    if (code <= 0x9f) return "array";
    if (code <= 0xbf) return "text";
    return kinds[code - 0xc0]!;
  }

  /** Reads the next value if it is nil. Returns whether it is. */
  tryNil(): boolean {
    if (this.offset >= this.end || this.bytes[this.offset] !== 0xc0) return false;
    this.offset++;
    return true;
  }

  /** A bool. One-byte integers 0 and 1 are accepted; nil is false. */
  bool(): boolean {
    const code = this.code();
    if (code === 0xc3 || code === 0x01) return true;
    if (code !== 0xc2 && code !== 0x00 && code !== 0xc0) this.fail("msgpack-invalid");
    return false;
  }

  /** An integer from 0 to `max` (at most 2⁵³−1), in any form; nil is 0. Other values fail with "field-range". */
  uint(max: number): number {
    // Most values are a positive fixint.
    const code = this.offset < this.end ? this.bytes[this.offset]! : 0xc1;
    if (code > 0x7f || code > max) return this.int(0, max);
    this.offset++;
    return code;
  }

  /** An integer from `min` to `max` (safe integers), in any form; nil is 0. Other values fail with "field-range". */
  int(min: number, max: number): number {
    const value = this.integer(false);
    if (typeof value === "number" && value >= min && value <= max) return value;
    this.fail("field-range");
    return 0;
  }

  /** An unsigned 64-bit integer; nil is 0. */
  u64(): bigint {
    const value = this.integer(true);
    if (value >= 0n) return value;
    this.fail("field-range");
    return 0n;
  }

  /** A signed 64-bit integer; nil is 0. */
  i64(): bigint {
    const value = this.integer(true);
    if (value <= 0x7fff_ffff_ffff_ffffn) return value;
    this.fail("field-range");
    return 0n;
  }

  /** A float of 4 or 8 bytes, or an integer; nil is 0. */
  float(): number {
    const code = this.offset < this.end ? this.bytes[this.offset]! : 0;
    if (code !== 0xca && code !== 0xcb) return Number(this.integer(true));
    const width = code === 0xca ? 4 : 8;
    if (this.remaining < width + 1) {
      this.fail("msgpack-truncated");
      return 0;
    }
    const view = new DataView(this.bytes.buffer, this.bytes.byteOffset + this.offset + 1, width);
    this.offset += width + 1;
    return width === 4 ? view.getFloat32(0) : view.getFloat64(0);
  }

  /** A text in raw, str or bin form; nil is "". Fails with "name-invalid" if it is not UTF-8. */
  text(): string {
    const length = this.blobHead();
    if (length <= 0) return "";
    const start = this.offset;
    const text = readUtf8(this.bytes, start, start + length);
    this.offset += length;
    if (text === undefined) {
      this.fail("name-invalid");
      return "";
    }
    return text;
  }

  /** A text for display: malformed UTF-8 becomes U+FFFD. */
  textLossy(): string {
    const length = this.blobHead();
    if (length <= 0) return "";
    this.offset += length;
    return readUtf8Lossy(this.bytes, this.offset - length, this.offset);
  }

  /** Bytes in raw, str or bin form (as a view of the input), or an array of integers (as a copy); null for nil. */
  blobView(): Uint8Array | null {
    const code = this.offset < this.end ? this.bytes[this.offset]! : 0;
    if ((code >= 0x90 && code <= 0x9f) || code === 0xdc || code === 0xdd) return this.byteArray();
    const length = this.blobHead();
    if (length < 0) return null;
    this.offset += length;
    return viewOf(this.bytes, this.offset - length, this.offset);
  }

  /** Same as `blobView`, but always a copy. */
  blobCopy(): Uint8Array | null {
    const view = this.blobView();
    return view === null ? null : copyOf(view);
  }

  /** Reads the head of an array. Returns the number of its values; −1 for nil or a failure. */
  array(): number {
    const code = this.code();
    if (code >= 0x90 && code <= 0x9f) return this.count(code & 0x0f, 1);
    if (code === 0xdc) return this.count(this.be(2), 1);
    if (code === 0xdd) return this.count(this.be(4), 1);
    if (code !== 0xc0) this.fail("msgpack-invalid");
    return -1;
  }

  /** Reads the head of a map. Returns the number of its pairs; −1 for nil or a failure. */
  map(): number {
    const code = this.code();
    if (code >= 0x80 && code <= 0x8f) return this.count(code & 0x0f, 2);
    if (code === 0xde) return this.count(this.be(2), 2);
    if (code === 0xdf) return this.count(this.be(4), 2);
    if (code !== 0xc0) this.fail("msgpack-invalid");
    return -1;
  }

  /**
   * Reads a structure: a map with field names, an array in declaration order, or nil. Calls `visit` for each value, with its
   * index in `fields`; `visit` must read exactly that value. Unknown keys and additional values are skipped, missing fields are
   * not visited. If a key is repeated, the last value counts.
   */
  struct(fields: readonly string[], visit: (field: number) => void): void {
    const code = this.offset < this.end ? this.bytes[this.offset]! : 0;
    if ((code >= 0x90 && code <= 0x9f) || code === 0xdc || code === 0xdd) {
      const count = this.array();
      for (let i = 0; i < count && this.failure === undefined; i++) {
        if (i < fields.length) visit(i);
        else this.skip();
      }
      return;
    }
    const count = this.map();
    for (let i = 0; i < count && this.failure === undefined; i++) {
      const field = this.key(fields);
      if (field >= 0) visit(field);
      else this.skip();
    }
  }

  /** Reads a key and returns its index in `fields` (ASCII names); −1 for any other text. nil counts as "". */
  key(fields: readonly string[]): number {
    const length = this.blobHead();
    if (length < 0) return -1;
    const start = this.offset;
    this.offset += length;
    for (let i = 0; i < fields.length; i++) {
      const name = fields[i]!;
      if (name.length === length && asciiEquals(name, this.bytes, start)) return i;
    }
    return -1;
  }

  /** Skips one value of any type, without recursion. */
  skip(): void {
    // Number of values left at each level.
    const open: number[] = [1];
    while (open.length > 0 && this.failure === undefined) {
      const level = open.length - 1;
      if (open[level] === 0) {
        open.pop();
        continue;
      }
      open[level]!--;
      const inner = this.skipToken();
      if (inner === 0) continue;
      if (open.length > maxMsgpackDepth) this.fail("msgpack-too-deep");
      else open.push(inner);
    }
  }

  /** Skips the head of a value and its own bytes. Returns the number of values inside it. */
  private skipToken(): number {
    scanner.begin(this.offset);
    const result = scanner.step(this.bytes, this.end);
    if (result === "done" && scanner.offset + scanner.open <= this.end) {
      this.offset = scanner.offset;
      return scanner.open;
    }
    this.fail(result === "invalid" ? "msgpack-invalid" : "msgpack-truncated");
    return 0;
  }

  /** Checks a number of items against the available bytes: each item takes at least `least` of them. */
  private count(count: number, least: number): number {
    if (this.failure !== undefined) return 0;
    if (count * least <= this.end - this.offset) return count;
    this.fail("msgpack-truncated");
    return 0;
  }

  /** The next byte; at the end 0xc1, which is invalid in MessagePack. */
  private code(): number {
    if (this.offset < this.end) return this.bytes[this.offset++]!;
    this.fail("msgpack-truncated");
    return 0xc1;
  }

  /** Big-endian unsigned integer of 1, 2 or 4 bytes. */
  private be(width: 1 | 2 | 4): number {
    const { bytes, offset } = this;
    if (this.end - offset < width) {
      this.fail("msgpack-truncated");
      return 0;
    }
    this.offset += width;
    if (width === 1) return bytes[offset]!;
    if (width === 2) return (bytes[offset]! << 8) | bytes[offset + 1]!;
    return ((bytes[offset]! << 24) | (bytes[offset + 1]! << 16) | (bytes[offset + 2]! << 8) | bytes[offset + 3]!) >>> 0;
  }

  /**
   * An integer of any form; nil is 0. With `wide`, the result is always a bigint; otherwise only if it is not a safe integer.
   */
  integer(wide: true): bigint;
  integer(wide: false): number | bigint;
  integer(wide: boolean): number | bigint {
    const code = this.code();
    let value: number;
    if (code <= 0x7f) value = code;
    else if (code >= 0xe0) value = code - 0x100;
    else {
      switch (code) {
        case 0xc0:
          value = 0;
          break;
        case 0xcc:
          value = this.be(1);
          break;
        case 0xcd:
          value = this.be(2);
          break;
        case 0xce:
          value = this.be(4);
          break;
        case 0xd0:
          value = (this.be(1) << 24) >> 24;
          break;
        case 0xd1:
          value = (this.be(2) << 16) >> 16;
          break;
        case 0xd2:
          value = this.be(4) | 0;
          break;
        case 0xcf:
        case 0xd3: {
          let high = this.be(4);
          const low = this.be(4);
          if (code === 0xd3) high |= 0;
          value = high * 0x1_0000_0000 + low;
          if (!Number.isSafeInteger(value)) return (BigInt(high) << 32n) | BigInt(low);
          break;
        }
        default:
          this.fail("msgpack-invalid");
          value = 0;
      }
    }
    return wide ? BigInt(value) : value;
  }

  /**
   * Reads the head of a text or of bytes, and checks that they are complete. Returns their length; −1 for nil or a failure. The
   * bytes start at `offset`, which the caller must then move after them.
   */
  blobHead(): number {
    const code = this.offset < this.end ? this.bytes[this.offset++]! : this.code();
    let length: number;
    if (code >= 0xa0 && code <= 0xbf) length = code & 0x1f;
    else {
      switch (code) {
        case 0xc0:
          return -1;
        case 0xc4:
        case 0xd9:
          length = this.be(1);
          break;
        case 0xc5:
        case 0xda:
          length = this.be(2);
          break;
        case 0xc6:
        case 0xdb:
          length = this.be(4);
          break;
        default:
          this.fail("msgpack-invalid");
          return -1;
      }
    }
    if (this.failure !== undefined) return -1;
    if (this.end - this.offset >= length) return length;
    this.fail("msgpack-truncated");
    return -1;
  }

  private byteArray(): Uint8Array | null {
    const count = this.array();
    if (count < 0) return null;
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count && this.failure === undefined; i++) bytes[i] = this.uint(0xff);
    return this.failure === undefined ? bytes : null;
  }
}

function asciiEquals(name: string, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < name.length; i++) if (bytes[start + i] !== name.charCodeAt(i)) return false;
  return true;
}

/** Types of the codes 0xc0 … 0xdf. */
const kinds: readonly MsgpackKind[] = [
  "nil",
  "none",
  "bool",
  "bool",
  "bytes",
  "bytes",
  "bytes",
  "extension",
  "extension",
  "extension",
  "float",
  "float",
  "int",
  "int",
  "int",
  "int",
  "int",
  "int",
  "int",
  "int",
  "extension",
  "extension",
  "extension",
  "extension",
  "extension",
  "text",
  "text",
  "text",
  "array",
  "array",
  "map",
  "map",
];
