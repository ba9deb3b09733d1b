/**
 * Splits a byte stream into complete MessagePack values without decoding them. It only follows lengths and counts, and
 * allocates nothing for the content. The result does not depend on how the stream is divided into chunks, and each byte is
 * scanned once.
 */
import { Scanner } from "@hearsay/wire";

/** The stream is invalid. It cannot be split any further. */
export class SplitError extends Error {
  override readonly name = "SplitError";
  readonly code: "value-too-large" | "value-too-deep" | "bad-marker";
  constructor(code: SplitError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

/** Deepest nesting accepted. The deepest values of Serf's RPC (stats, key answers, member lists) have four levels. */
const MAX_DEPTH = 32;

export class ValueSplitter {
  readonly #maxBytes: number;
  readonly #scanner = new Scanner();
  #buffer: Uint8Array = new Uint8Array(0);
  /** The buffer holds bytes `#start … #end`. The current value begins at `#start` and has been scanned up to `#scanned`. */
  #start = 0;
  #scanned = 0;
  #end = 0;
  /** Missing values at each open level. The first entry stands for the current value itself. */
  readonly #wanted: number[] = [1];

  /** @param maxBytes the longest value. A longer one is refused before it is buffered. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Bytes that `next` has not returned yet. */
  get buffered(): number {
    return this.#end - this.#start;
  }

  /** Adds bytes; `chunk` is copied. */
  push(chunk: Uint8Array): void {
    const held = this.#end - this.#start;
    if (this.#end + chunk.length > this.#buffer.length) {
      // Move the bytes to the front if that frees at least half of the buffer, else double it. Each byte is then copied only a
      // few times.
      const needed = held + chunk.length;
      const target =
        needed * 2 <= this.#buffer.length
          ? this.#buffer
          : new Uint8Array(Math.max(needed, Math.min(this.#buffer.length * 2, this.#maxBytes + 65_536), 256));
      target.set(this.#buffer.subarray(this.#start, this.#end), 0);
      this.#buffer = target;
      this.#scanned -= this.#start;
      this.#start = 0;
      this.#end = held;
    }
    this.#buffer.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  /**
   * The next complete value, or undefined when more bytes are needed. The result is a view that is valid until the next `push`.
   * Throws SplitError; the splitter cannot be used afterwards.
   */
  next(): Uint8Array | undefined {
    const wanted = this.#wanted;
    while (wanted.length > 0) {
      if (!this.#scanOne()) return undefined;
      while (wanted.length > 0 && wanted[wanted.length - 1] === 0) wanted.pop();
    }
    const value = this.#buffer.subarray(this.#start, this.#scanned);
    this.#start = this.#scanned;
    wanted.push(1);
    return value;
  }

  /** Scans one marker, and its payload if it is a scalar. False if the buffer does not contain all of it yet. */
  #scanOne(): boolean {
    const scanner = this.#scanner;
    scanner.begin(this.#scanned);
    const result = scanner.step(this.#buffer, this.#end);
    if (result === "more") return this.#checkSize(1);
    if (result === "invalid") {
      throw new SplitError(
        "bad-marker",
        `invalid MessagePack type byte 0x${this.#buffer[this.#scanned]!.toString(16)}`,
      );
    }
    const size = scanner.offset - this.#scanned;
    const children = scanner.open;
    // Checked before the payload arrives, so that an excessive length is refused at once.
    this.#checkSize(size);
    if (this.#scanned + size > this.#end) return false;
    this.#scanned += size;
    const level = this.#wanted.length - 1;
    this.#wanted[level] = this.#wanted[level]! - 1;
    if (children > 0) {
      // Each child takes at least one byte.
      this.#checkSize(children);
      if (this.#wanted.length >= MAX_DEPTH)
        throw new SplitError("value-too-deep", `RPC value exceeds the maximum nesting depth of ${MAX_DEPTH}`);
      this.#wanted.push(children);
    }
    return true;
  }

  #checkSize(more: number): false {
    if (this.#scanned - this.#start + more > this.#maxBytes) {
      throw new SplitError("value-too-large", `RPC value exceeds the maximum size of ${this.#maxBytes} bytes`);
    }
    return false;
  }
}
