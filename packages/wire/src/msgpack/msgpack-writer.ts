/**
 * MessagePack writer for the two forms of the format. "old": text and bytes both in the raw family (0xa0, 0xda, 0xdb). All
 * gossip and push/pull messages use it, because older peers refuse anything else. "new": str8 for text and the bin family for
 * bytes, as in Serf's RPC.
 *
 * The caller decides the order of the fields. Go sorts the keys of a structure by byte value, so they should be written in that
 * order.
 */

import { encodeUtf8 } from "../bytes/utf8.ts";

export type Dialect = "old" | "new";

interface WriterOptions {
  /** Default "old". */
  readonly dialect?: Dialect;
  /** Initial size of the buffer: bytes. It doubles when it is full. Default 256. */
  readonly initialBytes?: number;
}

/** Input of `value`. The keys of records are sorted by byte value; maps keep their order. */
export type MsgpackInput =
  | null
  | undefined
  | boolean
  | number
  | bigint
  | string
  | Uint8Array
  | readonly MsgpackInput[]
  | ReadonlyMap<string | number, MsgpackInput>
  | { readonly [key: string]: MsgpackInput };

/** Writes MessagePack into a growing buffer. `reset()` allows reuse. Arguments out of range throw RangeError. */
export class Writer {
  private readonly old: boolean;
  private bytesWritten = 0;
  private buffer: Uint8Array;
  private view: DataView | undefined;

  constructor(options: WriterOptions = {}) {
    this.old = (options.dialect ?? "old") === "old";
    this.buffer = new Uint8Array(options.initialBytes ?? 256);
  }

  /** Bytes written since the last reset. */
  get length(): number {
    return this.bytesWritten;
  }

  /** Discards the contents and keeps the buffer. */
  reset(): void {
    this.bytesWritten = 0;
  }

  /** Copy of the written bytes. */
  finish(): Uint8Array {
    return this.buffer.slice(0, this.bytesWritten);
  }

  nil(): this {
    return this.byte(0xc0);
  }

  bool(value: boolean): this {
    return this.byte(value ? 0xc3 : 0xc2);
  }

  /** An unsigned integer, 0 … 2⁶⁴−1, in its shortest form. A number must be a safe integer; a bigint need not be. */
  uint(value: number | bigint): this {
    if (typeof value === "bigint") return this.bigUint(value);
    if (value >= 0 && value <= 0xff && Number.isInteger(value)) {
      if (value > 0x7f) this.byte(0xcc);
      return this.byte(value);
    }
    if (!Number.isSafeInteger(value) || value < 0) throw new RangeError(`not an unsigned integer: ${value}`);
    if (value <= 0xffff) return this.head16(0xcd, value);
    if (value <= 0xffffffff) return this.head32(0xce, value);
    return this.head64(0xcf, Math.floor(value / 0x1_0000_0000), value >>> 0);
  }

  /** A signed integer, −2⁶³ … 2⁶³−1, in its shortest form. Positive values take the unsigned form, which all peers read. */
  int(value: number | bigint): this {
    if (typeof value === "bigint") return this.bigInt(value);
    if (!Number.isSafeInteger(value)) throw new RangeError(`not an integer: ${value}`);
    if (value >= 0) return this.uint(value);
    if (value >= -32) return this.byte(value & 0xff);
    if (value >= -0x80) return this.byte(0xd0).byte(value & 0xff);
    if (value >= -0x8000) return this.head16(0xd1, value & 0xffff);
    if (value >= -0x8000_0000) return this.head32(0xd2, value >>> 0);
    return this.head64(0xd3, Math.floor(value / 0x1_0000_0000) >>> 0, value >>> 0);
  }

  /** A float of 8 bytes, also for whole numbers. */
  float(value: number): this {
    this.reserve(9);
    this.buffer[this.bytesWritten] = 0xcb;
    this.view ??= new DataView(this.buffer.buffer, this.buffer.byteOffset, this.buffer.byteLength);
    this.view.setFloat64(this.bytesWritten + 1, value);
    this.bytesWritten += 9;
    return this;
  }

  text(value: string): this {
    const bytes = encodeUtf8(value);
    const length = bytes.length;
    if (length <= 31) this.byte(0xa0 | length);
    else if (!this.old && length <= 0xff) this.byte(0xd9).byte(length);
    else if (length <= 0xffff) this.head16(0xda, length);
    else this.head32(0xdb, length);
    return this.raw(bytes);
  }

  /** Bytes, or nil for null. */
  bytes(value: Uint8Array | null | undefined): this {
    if (value === null || value === undefined) return this.nil();
    const length = value.length;
    if (this.old) {
      if (length <= 31) this.byte(0xa0 | length);
      else if (length <= 0xffff) this.head16(0xda, length);
      else this.head32(0xdb, length);
    } else if (length <= 0xff) this.byte(0xc4).byte(length);
    else if (length <= 0xffff) this.head16(0xc5, length);
    else this.head32(0xc6, length);
    return this.raw(value);
  }

  /** Head of an array; `count` values must follow. */
  array(count: number): this {
    if (count <= 15) return this.byte(0x90 | count);
    return count <= 0xffff ? this.head16(0xdc, count) : this.head32(0xdd, count);
  }

  /** Head of a map; `count` pairs of key and value must follow. */
  map(count: number): this {
    if (count <= 15) return this.byte(0x80 | count);
    return count <= 0xffff ? this.head16(0xde, count) : this.head32(0xdf, count);
  }

  /** Unchanged bytes, such as a value that is already encoded. */
  raw(value: Uint8Array): this {
    this.reserve(value.length);
    this.buffer.set(value, this.bytesWritten);
    this.bytesWritten += value.length;
    return this;
  }

  /** One unchanged byte, such as a message type. */
  byte(value: number): this {
    if (this.bytesWritten === this.buffer.length) this.reserve(1);
    this.buffer[this.bytesWritten++] = value;
    return this;
  }

  /** Any plain value. Safe integers are written with `int`, other numbers with `float`; undefined becomes nil. */
  value(input: MsgpackInput): this {
    if (input === null || input === undefined) return this.nil();
    switch (typeof input) {
      case "boolean":
        return this.bool(input);
      case "number":
        return Number.isSafeInteger(input) && !Object.is(input, -0) ? this.int(input) : this.float(input);
      case "bigint":
        return input >= 0n ? this.uint(input) : this.int(input);
      case "string":
        return this.text(input);
    }
    if (input instanceof Uint8Array) return this.bytes(input);
    if (isArray(input)) {
      this.array(input.length);
      for (const item of input) this.value(item);
      return this;
    }
    if (isMap(input)) {
      this.map(input.size);
      for (const [key, item] of input) {
        if (typeof key === "string") this.text(key);
        else this.int(key);
        this.value(item);
      }
      return this;
    }
    const keys = Object.keys(input).sort(compareUtf8);
    this.map(keys.length);
    for (const key of keys) this.text(key).value(input[key]);
    return this;
  }

  private bigUint(value: bigint): this {
    if (value < 0n || value > 0xffff_ffff_ffff_ffffn) throw new RangeError(`not an unsigned 64-bit integer: ${value}`);
    if (value <= 0xffff_ffffn) return this.uint(Number(value));
    return this.head64(0xcf, Number(value >> 32n), Number(value & 0xffff_ffffn));
  }

  private bigInt(value: bigint): this {
    if (value < -0x8000_0000_0000_0000n || value > 0x7fff_ffff_ffff_ffffn)
      throw new RangeError(`not a signed 64-bit integer: ${value}`);
    const narrow = Number(value);
    if (Number.isSafeInteger(narrow)) return this.int(narrow);
    if (value >= 0n) return this.bigUint(value);
    const bits = BigInt.asUintN(64, value);
    return this.head64(0xd3, Number(bits >> 32n), Number(bits & 0xffff_ffffn));
  }

  private head16(code: number, value: number): this {
    this.reserve(3);
    this.buffer[this.bytesWritten++] = code;
    this.buffer[this.bytesWritten++] = value >> 8;
    this.buffer[this.bytesWritten++] = value;
    return this;
  }

  private head32(code: number, value: number): this {
    this.reserve(5);
    this.buffer[this.bytesWritten++] = code;
    this.put32(value);
    return this;
  }

  private head64(code: number, high: number, low: number): this {
    this.reserve(9);
    this.buffer[this.bytesWritten++] = code;
    this.put32(high);
    this.put32(low);
    return this;
  }

  private put32(value: number): void {
    this.buffer[this.bytesWritten++] = value >>> 24;
    this.buffer[this.bytesWritten++] = value >>> 16;
    this.buffer[this.bytesWritten++] = value >>> 8;
    this.buffer[this.bytesWritten++] = value;
  }

  private reserve(count: number): void {
    const needed = this.bytesWritten + count;
    if (needed <= this.buffer.length) return;
    const grown = new Uint8Array(Math.max(needed, this.buffer.length * 2));
    grown.set(this.buffer.subarray(0, this.bytesWritten));
    this.buffer = grown;
    this.view = undefined;
  }
}

/** Compares texts by their UTF-8 bytes. Above U+FFFF this order differs from the order of UTF-16 units. */
function compareUtf8(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return rank(x) - rank(y);
  }
  return a.length - b.length;
}

/** Surrogates belong to code points above all others, so they are moved to the end. */
function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

function isArray(input: MsgpackInput): input is readonly MsgpackInput[] {
  return Array.isArray(input);
}

function isMap(input: MsgpackInput): input is ReadonlyMap<string | number, MsgpackInput> {
  return input instanceof Map;
}
