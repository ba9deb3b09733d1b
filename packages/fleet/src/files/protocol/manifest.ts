/**
 * Manifest: the description of a published file, which every member of the pool has. The list of its chunk hashes is longer, and is
 * fetched together with the chunks; the Merkle root proves it.
 *
 *     version, u8   published at, ms, f64   size, f64   log2 of the chunk size, u8   root, 32 bytes
 *     name   version   publisher   public key, 32 bytes   signature, 64 bytes
 *
 * A text is a length (u8) and UTF-8. The signature covers everything before it (`signedBytes`).
 */
import { encodeUtf8, FixedReader, FixedWriter } from "@hearsay/wire";
import { hashBytes } from "./merkle.ts";

export interface Manifest {
  readonly name: string;
  readonly version: string;
  /** Wall-clock ms since 1970. */
  readonly publishedAt: number;
  /** Bytes. */
  readonly size: number;
  /** Bytes; a power of two. The last chunk may be shorter. */
  readonly chunkBytes: number;
  readonly root: Uint8Array;
  /** Name of the member that has published the file, and serves it. */
  readonly publisher: string;
  readonly publicKey: Uint8Array;
  readonly signature: Uint8Array;
}

export const maxFileNameBytes = 128;
export const maxVersionBytes = 64;
const keyBytes = 32;
const signatureBytes = 64;
const format = 1;

/** Sizes of chunks: bytes. Slow links need small ones, because a chunk is one message. Large files need few. */
const minChunkBytes = 256 * 1024;
const maxChunkBytes = 1024 * 1024;
/** Number of chunks from which on larger chunks are chosen. */
const manyChunks = 1024;
/** Largest number of chunks. Their hashes are sent as one message of 2 MiB. */
const maxChunks = 65_536;
/** 64 GiB. */
export const maxFileBytes = maxChunks * maxChunkBytes;

/** The chunk size for a file of this size: bytes. */
export function chunkBytesFor(size: number): number {
  let bytes = minChunkBytes;
  while (bytes < maxChunkBytes && size > bytes * manyChunks) bytes *= 2;
  return bytes;
}

/** An empty file has one empty chunk. */
export function chunkCount({ size, chunkBytes }: Pick<Manifest, "size" | "chunkBytes">): number {
  return Math.max(1, Math.ceil(size / chunkBytes));
}

export function chunkLength({ size, chunkBytes }: Pick<Manifest, "size" | "chunkBytes">, chunk: number): number {
  return Math.min(chunkBytes, size - chunk * chunkBytes);
}

/** The last time that a `Date` can hold. */
export const maxDateMs = 8.64e15;

/** They begin what a publisher signs, so that no other signature of the same key is valid here. */
const publication = encodeUtf8("hearsay file\n");
const withdrawal = encodeUtf8("hearsay file withdrawn\n");

/** The bytes that the publisher signs. */
export function signedBytes(manifest: Omit<Manifest, "signature">): Uint8Array {
  return writeUnsigned(new FixedWriter().bytes(publication), manifest).finish();
}

/** The bytes that a publisher signs to withdraw a file. `publishedAt` is the time of the withdrawal. */
export function withdrawalBytes(manifest: Omit<Manifest, "signature">): Uint8Array {
  return writeUnsigned(new FixedWriter().bytes(withdrawal), manifest).finish();
}

function writeUnsigned(writer: FixedWriter, manifest: Omit<Manifest, "signature">): FixedWriter {
  writer.u8(format).f64(manifest.publishedAt).f64(manifest.size).u8(Math.log2(manifest.chunkBytes));
  writer.bytes(manifest.root).text(manifest.name).text(manifest.version).text(manifest.publisher);
  return writer.bytes(manifest.publicKey);
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  return writeUnsigned(new FixedWriter(), manifest).bytes(manifest.signature).finish();
}

/** Undefined if the bytes are no valid manifest. Does not check the signature. The result keeps no reference to `bytes`. */
export function decodeManifest(bytes: Uint8Array): Manifest | undefined {
  const reader = new FixedReader(bytes);
  reader.check(reader.u8() === format);
  const [publishedAt, size, chunkBytes] = [reader.f64(), reader.f64(), 2 ** reader.u8()];
  const root = reader.copy(hashBytes);
  const [name, version, publisher] = [reader.text(), reader.text(), reader.text()];
  if (reader.remaining !== keyBytes + signatureBytes) return undefined;
  const isSound =
    isFileName(name) &&
    isVersion(version) &&
    Number.isSafeInteger(publishedAt) &&
    publishedAt >= 0 &&
    publishedAt <= maxDateMs &&
    Number.isSafeInteger(size) &&
    size >= 0 &&
    chunkBytes >= minChunkBytes &&
    chunkBytes <= maxChunkBytes &&
    chunkCount({ size, chunkBytes }) <= maxChunks;
  if (!isSound) return undefined;
  const publicKey = reader.copy(keyBytes);
  const signature = reader.copy(signatureBytes);
  return { name, version, publishedAt, size, chunkBytes, root, publisher, publicKey, signature };
}

/** A name or a version without control characters. They are shown to people and used in URLs, never as a path. */
export const isText = (text: string, maxBytes: number): boolean =>
  text !== "" && encodeUtf8(text).length <= maxBytes && !/[\p{Cc}\p{Surrogate}]/u.test(text);

export const isFileName = (name: string): boolean => isText(name, maxFileNameBytes);
export const isVersion = (version: string): boolean => isText(version, maxVersionBytes);
