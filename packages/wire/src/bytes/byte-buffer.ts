/** Growing byte buffer that is reused. Its contents are valid from 0 to `length`. */
export class ByteBuffer {
  bytes: Uint8Array;
  length = 0;

  constructor(initialBytes = 0) {
    this.bytes = new Uint8Array(initialBytes);
  }

  /**
   * Makes the buffer at least `total` bytes long and keeps its contents. The length doubles, so that appending takes linear
   * time, but it exceeds `most` only if `total` does.
   */
  ensure(total: number, most = Number.POSITIVE_INFINITY): Uint8Array {
    if (total > this.bytes.length) {
      const grown = new Uint8Array(Math.max(total, Math.min(this.bytes.length * 2, most)));
      grown.set(this.bytes.subarray(0, this.length));
      this.bytes = grown;
    }
    return this.bytes;
  }

  /**
   * Empties the buffer. Frees its memory if it is larger than `keepBytes`, so that one large message does not occupy memory for
   * ever.
   */
  clear(keepBytes: number): void {
    this.length = 0;
    if (this.bytes.length > keepBytes) this.bytes = new Uint8Array(0);
  }
}

/** An empty array. It can be shared, because it has no bytes to change. */
export const noBytes: Uint8Array = new Uint8Array(0);
