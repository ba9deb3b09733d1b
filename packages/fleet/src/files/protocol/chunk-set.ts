/**
 * Sets of chunk numbers as bit fields: a have-map of a file. Chunk `i` is bit `i % 8` of byte `i / 8`. Plain arrays and functions, so
 * that the simulator can keep the maps of 100,000 devices in one array.
 */

export function chunkSetBytes(count: number): number {
  return (count + 7) >>> 3;
}

export function hasChunk(set: Uint8Array, chunk: number): boolean {
  return ((set[chunk >>> 3] ?? 0) & (1 << (chunk & 7))) !== 0;
}

export function addChunk(set: Uint8Array, chunk: number): void {
  set[chunk >>> 3] = set[chunk >>> 3]! | (1 << (chunk & 7));
}

export function deleteChunk(set: Uint8Array, chunk: number): void {
  set[chunk >>> 3] = set[chunk >>> 3]! & ~(1 << (chunk & 7));
}

/** A set of all chunks. The unused bits of the last byte are 0. */
export function allChunks(count: number): Uint8Array {
  const set = new Uint8Array(chunkSetBytes(count)).fill(0xff);
  if (count % 8 !== 0) set[set.length - 1] = (1 << (count & 7)) - 1;
  return set;
}

export function countChunks(set: Uint8Array): number {
  let count = 0;
  for (let byte of set) for (; byte !== 0; byte &= byte - 1) count++;
  return count;
}
