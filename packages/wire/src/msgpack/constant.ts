/** Constant bytes, such as map keys, as 32-bit words: four bytes are written or compared at a time. */
import { encodeUtf8 } from "../bytes/utf8.ts";

export class Constant {
  readonly length: number;
  /** Little-endian; the last word is padded with 0. */
  readonly words: Int32Array;
  /** Mask of the bits in the last word that belong to the constant. */
  readonly lastMask: number;

  constructor(bytes: readonly number[]) {
    this.length = bytes.length;
    this.words = new Int32Array(Math.ceil(bytes.length / 4));
    this.lastMask = (-1 >>> (8 * (4 * this.words.length - bytes.length))) | 0;
    for (const [i, byte] of bytes.entries()) this.words[i >> 2]! |= byte << (8 * (i & 3));
  }
}

/** A map key in the old raw form, with the bytes `before` in front of it. */
export function key(name: string, ...before: number[]): Constant {
  return new Constant([...before, ...keyBytes(name)]);
}

/** Bytes of a map key in the old raw form. At most 31 ASCII letters. */
export function keyBytes(name: string): number[] {
  return [0xa0 | name.length, ...encodeUtf8(name)];
}
