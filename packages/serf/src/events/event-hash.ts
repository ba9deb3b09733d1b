/**
 * 64-bit hash of a user event, for a small record of seen events that survives a restart.
 *
 * The hash is FNV-1a, which is fast but not collision-resistant: a node that may send events can also make two of them collide.
 * The only effect is that, after a restart, an event may be dropped as a duplicate of another event with the same Lamport time.
 */
import { emptyBytes } from "@hearsay/core";
import { encodeUtf8 } from "@hearsay/wire";

/** Separates name and payload; this byte never occurs in UTF-8. */
const separator = Uint8Array.of(0xff);

/** Returns 16 hexadecimal digits. An absent payload and an empty one give the same hash. */
export function eventHash(name: string, payload: Uint8Array | null): string {
  return fnv1a64(encodeUtf8(name), separator, payload ?? emptyBytes);
}

/** FNV-1a of the concatenated parts, as 16 hexadecimal digits. The 64 bits are computed in two halves. */
export function fnv1a64(...parts: readonly Uint8Array[]): string {
  let high = 0xcbf29ce4;
  let low = 0x84222325;
  for (const part of parts) {
    for (let i = 0; i < part.length; i++) {
      // Multiplies by 2^40 + 435, modulo 2^64. The product of the low half is below 2^41, so it is exact.
      const product = ((low ^ part[i]!) >>> 0) * 435;
      high = (Math.imul(high, 435) + Math.floor(product / 2 ** 32) + ((low ^ part[i]!) << 8)) >>> 0;
      low = product >>> 0;
    }
  }
  return high.toString(16).padStart(8, "0") + low.toString(16).padStart(8, "0");
}
