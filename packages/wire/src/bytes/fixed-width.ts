/**
 * Cursors that write and read messages with fields of fixed width. Numbers are big-endian. A block is a length and that many
 * bytes. A text is a block of UTF-8 with a length of one byte.
 */
import { noBytes } from "./byte-buffer.ts";
import { copyOf } from "./byte-views.ts";
import { encodeUtf8, readUtf8 } from "./utf8.ts";

/** The type of a block's length. */
type LengthType = "u8" | "u16" | "u32";

/** Converts floats to their bits and back. */
const floatBits = new DataView(new ArrayBuffer(8));

/** The caller keeps numbers and lengths within their widths: higher bits are dropped. */
export class FixedWriter {
  #bytes: Uint8Array;
  #length = 0;

  /** @param expectedBytes saves copies if the message has exactly this length */
  constructor(expectedBytes = 64) {
    this.#bytes = new Uint8Array(expectedBytes);
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }

  u16(value: number): this {
    return this.u8(value >>> 8).u8(value);
  }

  /** Also writes a signed number, in two's complement. */
  u32(value: number): this {
    const at = this.#reserve(4);
    const bytes = this.#bytes;
    bytes[at] = value >>> 24;
    bytes[at + 1] = value >>> 16;
    bytes[at + 2] = value >>> 8;
    bytes[at + 3] = value;
    return this;
  }

  u48(value: number): this {
    return this.u16(Math.floor(value / 2 ** 32)).u32(value);
  }

  f32(value: number): this {
    floatBits.setFloat32(0, value);
    return this.u32(floatBits.getInt32(0));
  }

  f64(value: number): this {
    floatBits.setFloat64(0, value);
    return this.u32(floatBits.getInt32(0)).u32(floatBits.getInt32(4));
  }

  /** The bytes without a length. */
  bytes(value: Uint8Array): this {
    const at = this.#reserve(value.length);
    this.#bytes.set(value, at);
    return this;
  }

  block(lengthType: LengthType, value: Uint8Array): this {
    return this[lengthType](value.length).bytes(value);
  }

  text(value: string): this {
    return this.block("u8", encodeUtf8(value));
  }

  /** The message, which the caller owns. */
  finish(): Uint8Array {
    return this.#length === this.#bytes.length ? this.#bytes : this.#bytes.slice(0, this.#length);
  }

  /** Returns the offset of the reserved bytes. May replace `#bytes`. */
  #reserve(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(this.#length, 2 * this.#bytes.length));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    return at;
  }
}

/**
 * Never throws. After a read beyond the end or a failed check, `ok` is false, nothing remains, and all methods return zero values.
 * So a caller can read a whole message and check `ok` once.
 */
export class FixedReader {
  readonly #bytes: Uint8Array;
  #offset: number;
  #ok = true;

  constructor(bytes: Uint8Array, start = 0) {
    this.#bytes = bytes;
    this.#offset = Math.min(start, bytes.length);
  }

  get ok(): boolean {
    return this.#ok;
  }

  /** Bytes not yet read. */
  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  /** Makes the reader fail unless `isValid`. */
  check(isValid: boolean): void {
    if (isValid) return;
    this.#ok = false;
    this.#offset = this.#bytes.length;
  }

  u8(): number {
    return this.#advance(1) ? this.#bytes[this.#offset - 1]! : 0;
  }

  u16(): number {
    return this.#advance(2) ? (this.#bytes[this.#offset - 2]! << 8) | this.#bytes[this.#offset - 1]! : 0;
  }

  i32(): number {
    const bytes = this.#bytes;
    const at = this.#offset;
    return this.#advance(4) ? (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]! : 0;
  }

  u32(): number {
    return this.i32() >>> 0;
  }

  u48(): number {
    const value = this.u16() * 2 ** 32 + this.u32();
    return this.#ok ? value : 0;
  }

  f32(): number {
    floatBits.setInt32(0, this.i32());
    return floatBits.getFloat32(0);
  }

  f64(): number {
    floatBits.setInt32(0, this.i32());
    floatBits.setInt32(4, this.i32());
    return this.#ok ? floatBits.getFloat64(0) : 0;
  }

  /** A view of the input. */
  bytes(length: number): Uint8Array {
    return this.#advance(length) ? this.#bytes.subarray(this.#offset - length, this.#offset) : noBytes;
  }

  /** A copy, also if the input is a Buffer. */
  copy(length: number): Uint8Array {
    return this.#advance(length) ? copyOf(this.#bytes, this.#offset - length, this.#offset) : noBytes;
  }

  /** A view of all remaining bytes. */
  rest(): Uint8Array {
    return this.bytes(this.remaining);
  }

  /**
   * A view of the input.
   * @param most a longer block makes the reader fail
   */
  block(lengthType: LengthType, most = Number.POSITIVE_INFINITY): Uint8Array {
    const length = this[lengthType]();
    this.check(length <= most);
    return this.bytes(length);
  }

  /** Malformed UTF-8 makes the reader fail. */
  text(): string {
    const length = this.u8();
    const text = this.#advance(length) ? readUtf8(this.#bytes, this.#offset - length, this.#offset) : undefined;
    this.check(text !== undefined);
    return text ?? "";
  }

  /** A text that must not be empty. */
  name(): string {
    const text = this.text();
    this.check(text !== "");
    return text;
  }

  /**
   * A count of one byte, and that many items.
   * @param most a higher count makes the reader fail
   */
  list<T>(readItem: () => T, most = 0xff): T[] {
    const count = this.u8();
    this.check(count <= most);
    const items: T[] = [];
    for (let i = 0; i < count && this.#ok; i++) items.push(readItem());
    return items;
  }

  /** Moves forward. Returns whether the bytes exist. */
  #advance(length: number): boolean {
    if (length <= this.remaining) this.#offset += length;
    else this.check(false);
    return this.#ok;
  }
}
