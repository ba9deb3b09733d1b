/**
 * LZW encoder in the variant of GIF: 8-bit literals, least significant bit first, codes of 9 to 12 bits, 256 for clear and 257
 * for end. Its output equals the output of Go's compress/lzw since 1.17, which memberlist uses (util.go compressPayload).
 *
 * The dictionary is a hash table from (previous code, next byte) to code. It must be empty for each message. Instead of
 * clearing it, each entry carries a generation number.
 */

import type { ByteBuffer } from "../bytes/byte-buffer.ts";

const clearCode = 256;
const endCode = 257;
const firstWidth = 9;
const lastCode = 4095;
/** The table has at most 3,838 entries, so it is less than half full. */
const tableSlots = 8192;
const hashShift = 32 - 13;
/** An entry has 20 bits of key and, above them, 11 bits of generation. */
const lastGeneration = 2047;

export class LzwEncoder {
  private readonly entries = new Int32Array(tableSlots);
  private readonly codes = new Uint16Array(tableSlots);
  private generation = 0;

  /**
   * Compresses `bytes[start..end)` and appends the result to `out`.
   * @param maxBytes stops if the result would be longer
   * @returns whether the result fits; if not, `out.length` is unchanged
   */
  encode(bytes: Uint8Array, start: number, end: number, out: ByteBuffer, maxBytes: number): boolean {
    const { entries, codes } = this;
    const from = out.length;
    // 12 bits for each byte, a clear code after every 3,838 codes, start and end, and some reserve.
    const worst = Math.ceil((end - start) * 1.501) + 16;
    const target = out.ensure(from + Math.min(worst, maxBytes + 16));
    const limit = from + maxBytes;

    let at = from;
    let bits = clearCode;
    let bitCount = firstWidth;
    let width = firstWidth;
    let high = endCode;
    let generation = this.nextGeneration();

    if (start < end) {
      let code = bytes[start]!;
      for (let i = start + 1; i < end; i++) {
        const byte = bytes[i]!;
        const entry = generation | (code << 8) | byte;
        let slot = Math.imul(entry, 0x9e3779b1) >>> hashShift;
        let held = entries[slot]!;
        while (held !== entry && held >= generation) {
          slot = (slot + 1) & (tableSlots - 1);
          held = entries[slot]!;
        }
        if (held === entry) {
          code = codes[slot]!;
          continue;
        }
        bits |= code << bitCount;
        bitCount += width;
        while (bitCount >= 8) {
          target[at++] = bits;
          bits >>>= 8;
          bitCount -= 8;
        }
        if (at > limit) return false;
        code = byte;
        if (++high === 1 << width) width++;
        if (high < lastCode) {
          entries[slot] = entry;
          codes[slot] = high;
          continue;
        }
        bits |= clearCode << bitCount;
        bitCount += width;
        width = firstWidth;
        high = endCode;
        generation = this.nextGeneration();
      }
      bits |= code << bitCount;
      bitCount += width;
      while (bitCount >= 8) {
        target[at++] = bits;
        bits >>>= 8;
        bitCount -= 8;
      }
      if (++high === 1 << width) width++;
      if (high === lastCode) {
        bits |= clearCode << bitCount;
        bitCount += width;
        width = firstWidth;
      }
    }
    while (bitCount >= 8) {
      target[at++] = bits;
      bits >>>= 8;
      bitCount -= 8;
    }
    bits |= endCode << bitCount;
    bitCount += width;
    while (bitCount > 0) {
      target[at++] = bits;
      bits >>>= 8;
      bitCount -= 8;
    }
    if (at > limit) return false;
    out.length = at;
    return true;
  }

  /** Starts a new generation, which makes all present entries invalid. Returned as the upper bits of an entry. */
  private nextGeneration(): number {
    if (this.generation >= lastGeneration) {
      this.entries.fill(0);
      this.generation = 0;
    }
    this.generation++;
    return this.generation << 20;
  }
}
