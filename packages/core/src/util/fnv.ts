/** The 32-bit FNV-1a hash (Fowler, Noll and Vo), as a signed integer. Not cryptographic. Its results are on the wire. */

export const fnvBasis = 0x811c9dc5 | 0;
export const fnvPrime = 0x01000193;

/** Hashes the UTF-16 units of a text. @param start an earlier result to continue, or a seeded basis */
export function fnvText(text: string, start: number = fnvBasis): number {
  let hash = start;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), fnvPrime);
  return hash;
}

export function fnvBytes(bytes: Uint8Array, start: number = fnvBasis): number {
  let hash = start;
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, fnvPrime);
  return hash;
}
