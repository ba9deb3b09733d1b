/**
 * LZW decoder for the format of `lzw-encoder.ts`. It also accepts streams without a clear code at the start, which Go wrote
 * before 1.17.
 *
 * Every string of the dictionary is already in the output. So an entry is an offset and a length in the output, and decoding a
 * code copies from there. The size limit is checked before each write.
 */

import type { DropReason } from "@hearsay/core";
import type { ByteBuffer } from "../bytes/byte-buffer.ts";

const clearCode = 256;
const endCode = 257;
const firstWidth = 9;
const lastWidth = 12;

export class LzwDecoder {
  private readonly starts = new Int32Array(1 << lastWidth);
  private readonly lengths = new Int32Array(1 << lastWidth);

  /**
   * Decompresses `bytes[start..end)` into `out`, replacing its contents. Bytes after the end code are ignored.
   * @param maxBytes a longer result is refused with "compress-too-large"
   * @returns the reason if decoding fails; `out` then has no usable contents
   */
  decode(bytes: Uint8Array, start: number, end: number, out: ByteBuffer, maxBytes: number): DropReason | undefined {
    const { starts, lengths } = this;
    out.length = 0;
    let target = out.ensure(Math.min(maxBytes, 4 * (end - start)));
    let capacity = Math.min(target.length, maxBytes);
    let size = 0;

    let at = start;
    let bits = 0;
    let bitCount = 0;
    let width = firstWidth;
    let high = endCode;
    let previousStart = 0;
    // 0 means that there is no previous code.
    let previousLength = 0;

    for (;;) {
      while (bitCount < width) {
        if (at >= end) return "compress-corrupt";
        bits |= bytes[at++]! << bitCount;
        bitCount += 8;
      }
      const code = bits & ((1 << width) - 1);
      bits >>>= width;
      bitCount -= width;

      let length = 1;
      let from = 0;
      if (code > endCode) {
        // In a full table, the last entry has the number `high`.
        if (code < high || (code === high && previousLength === 0)) {
          from = starts[code]!;
          length = lengths[code]!;
        } else if (code === high) {
          // This code's entry is only now being created: the previous string and its own first byte.
          from = previousStart;
          length = previousLength + 1;
        } else return "compress-corrupt";
      } else if (code === clearCode) {
        width = firstWidth;
        high = endCode;
        previousLength = 0;
        continue;
      } else if (code === endCode) {
        out.length = size;
        return undefined;
      }

      const grown = size + length;
      if (grown > capacity) {
        if (grown > maxBytes) return "compress-too-large";
        out.length = size;
        target = out.ensure(grown, maxBytes);
        capacity = Math.min(target.length, maxBytes);
      }
      if (code < clearCode) target[size] = code;
      else for (let i = 0; i < length; i++) target[size + i] = target[from + i]!;

      if (previousLength > 0) {
        // New entry: the previous string and the first byte of this one, which follow each other in the output.
        starts[high] = previousStart;
        lengths[high] = previousLength + 1;
      }
      previousStart = size;
      previousLength = length;
      size = grown;
      if (++high === 1 << width) {
        if (width < lastWidth) width++;
        else {
          // The table is full. It gets no new entries until the next clear code.
          high--;
          previousLength = 0;
        }
      }
    }
  }
}
