/** Deduplication: copies the chunks that other versions of a file have in common with it, so that they need not be fetched. */

import { hasChunk } from "../protocol/chunk-set.ts";
import { hashBytes } from "../protocol/merkle.ts";
import type { StoredFile } from "./stored-file.ts";

/**
 * Yields the missing chunks of `file` that `others` have at any position. Each one has been checked against its hash; a chunk that is
 * damaged, deleted or unreadable is left out. `data` is valid until the next step.
 */
export async function* commonChunks(file: StoredFile, others: readonly StoredFile[]) {
  if (others.length === 0) return;
  const missing = new Map<string, number[]>();
  for (const [chunk, hash] of hashesOf(file)) {
    if (hasChunk(file.have, chunk)) continue;
    if (!missing.get(hash)?.push(chunk)) missing.set(hash, [chunk]);
  }
  for (const other of others) {
    const buffer = Buffer.allocUnsafe(Math.min(other.manifest.chunkBytes, other.manifest.size));
    const release = other.keepOpen();
    try {
      for (const [position, hash] of hashesOf(other)) {
        const chunks = missing.get(hash);
        if (chunks === undefined || !hasChunk(other.have, position)) continue;
        const data = await other.chunk(position, buffer).catch(() => undefined);
        if (data === undefined) continue;
        missing.delete(hash);
        for (const chunk of chunks) yield { chunk, data };
      }
    } finally {
      await release();
    }
  }
}

function* hashesOf({ hashes }: StoredFile): Generator<[chunk: number, hash: string]> {
  const all = Buffer.from(hashes ?? []);
  for (let at = 0; at < all.length; at += hashBytes) yield [at / hashBytes, all.toString("latin1", at, at + hashBytes)];
}
