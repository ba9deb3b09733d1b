/**
 * Reusable arrays for the byte fields of decoded messages. Creating a view of the packet costs more than all other decoding, so
 * short fields are copied into an array that is kept for each length. The result is only valid until the next call with the
 * same length.
 */

import { noBytes } from "../bytes/byte-buffer.ts";
import { viewOf } from "../bytes/byte-views.ts";

/** Longer fields become views, which are then cheaper than a copy. */
const copyBytes = 64;

export class ScratchBuffers {
  private readonly byLength: (Uint8Array | undefined)[] = [];

  lend(bytes: Uint8Array, start: number, length: number): Uint8Array {
    if (length > copyBytes) return viewOf(bytes, start, start + length);
    if (length === 0) return noBytes;
    let loan = this.byLength[length];
    if (loan === undefined) {
      while (this.byLength.length <= length) this.byLength.push(undefined);
      loan = new Uint8Array(length);
      this.byLength[length] = loan;
    }
    for (let i = 0; i < length; i++) loan[i] = bytes[start + i]!;
    return loan;
  }
}
