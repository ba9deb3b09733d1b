/**
 * Fast 32-bit hashes for comparing sets. Not cryptographic: an attacker that can write keys can do harm without a collision.
 */
import { fnvBasis, fnvBytes, fnvPrime, fnvText } from "@hearsay/core";

/** Hashes a text. To hash several values, pass the result on to the next function, and end with `finish`. */
export function hashText(text: string, hash: number = fnvBasis): number {
  const mixed = fnvText(text, hash);
  return Math.imul(mixed ^ text.length, fnvPrime) ^ (mixed >>> 15);
}

/** @param value a safe integer ≥ 0 */
export function hashNumber(value: number, hash: number): number {
  const low = Math.imul(hash ^ (value | 0), 0x85ebca6b);
  return Math.imul(low ^ (low >>> 13) ^ Math.floor(value / 0x1_0000_0000), 0xc2b2ae35) ^ (low >>> 16);
}

export function hashBytes(bytes: Uint8Array, hash: number): number {
  return hashNumber(bytes.length, fnvBytes(bytes, hash));
}

/** Mixes the bits, so that each depends on all others. Returns a u32. */
export function finish(hash: number): number {
  let mixed = hash ^ (hash >>> 16);
  mixed = Math.imul(mixed, 0x85ebca6b);
  mixed ^= mixed >>> 13;
  mixed = Math.imul(mixed, 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
