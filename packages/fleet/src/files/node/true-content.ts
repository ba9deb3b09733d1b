/** Checks of content that is read from a file or a stream: that it is what was published, and that its file has not changed meanwhile. */

import { NodeError } from "@hearsay/node/api/errors";
import type { FileStats } from "@hearsay/node/disk/disk";
import { chunkBytesFor } from "../protocol/manifest.ts";
import { leafHash, merkleRoot } from "../protocol/merkle.ts";
import type { PoolFile } from "./file-api.ts";
import { sha256 } from "./hash.ts";

/**
 * Compares the status of an open file before and after it was read.
 * @throws NodeError FILE_STORAGE
 */
export function requireUnchanged(path: string, before: FileStats, after: FileStats): void {
  // A writer can set `mtime` back, but not `ctime`. A rename over the file changes `ctime` and `nlink`, and leaves the open file intact.
  const isTouched = before.ctimeNs !== after.ctimeNs && before.nlink === after.nlink;
  if (isTouched || before.size !== after.size || before.mtimeNs !== after.mtimeNs) throw changedError(path);
}

export const changedError = (path: string): NodeError =>
  new NodeError("FILE_STORAGE", `${path} changed while it was being read; publish it again`);

/**
 * Passes content on, and compares it with the Merkle root of a published file at its end.
 * @throws NodeError FILE_STORAGE
 */
export async function* checkedContent(
  content: AsyncIterable<Uint8Array>,
  { name, version, size, root }: PoolFile,
): AsyncGenerator<Uint8Array> {
  const chunk = Buffer.allocUnsafe(chunkBytesFor(size));
  const hashes: Uint8Array[] = [];
  let filled = 0;
  for await (const part of content) {
    for (let at = 0; at < part.length; ) {
      const piece = part.subarray(at, at + chunk.length - filled);
      chunk.set(piece, filled);
      at += piece.length;
      filled = (filled + piece.length) % chunk.length;
      if (filled === 0) hashes.push(leafHash(chunk, sha256));
    }
    yield part;
  }
  if (filled > 0 || hashes.length === 0) hashes.push(leafHash(chunk.subarray(0, filled), sha256));
  if (Buffer.from(merkleRoot(Buffer.concat(hashes), sha256)).toString("hex") !== root)
    throw new NodeError(
      "FILE_STORAGE",
      `the copy of ${name} ${version} does not match the published content; fetch it again`,
    );
}
