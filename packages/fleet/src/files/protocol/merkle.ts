/**
 * Merkle tree over the chunks of a file, as in RFC 9162, section 2.1.1: a leaf is the hash of 0x00 and the chunk, an inner node the hash
 * of 0x01 and its two children. The prefixes keep an inner node from being taken for a chunk.
 */

export const hashBytes = 32;

/** SHA-256 of the concatenated parts. */
export type Hash = (...parts: readonly Uint8Array[]) => Uint8Array;

const leafPrefix = Uint8Array.of(0);
const innerPrefix = Uint8Array.of(1);

export function leafHash(chunk: Uint8Array, hash: Hash): Uint8Array {
  return hash(leafPrefix, chunk);
}

/**
 * The root of the tree.
 * @param leaves hashes of the chunks in order, `hashBytes` each; at least one
 */
export function merkleRoot(leaves: Uint8Array, hash: Hash): Uint8Array {
  const count = leaves.length / hashBytes;
  if (count === 1) return leaves.slice();
  // The left subtree is the largest complete one that leaves something for the right one.
  const left = 2 ** (31 - Math.clz32(count - 1)) * hashBytes;
  return hash(innerPrefix, merkleRoot(leaves.subarray(0, left), hash), merkleRoot(leaves.subarray(left), hash));
}
