import { createHash } from "node:crypto";
import { describe, expect, test } from "vitest";
import {
  chunkBytesFor,
  chunkCount,
  chunkLength,
  decodeManifest,
  encodeManifest,
  isFileName,
  isVersion,
  type Manifest,
  maxFileBytes,
  signedBytes,
  withdrawalBytes,
} from "./manifest.ts";
import { leafHash, merkleRoot } from "./merkle.ts";

const KiB = 1024;
const MiB = 1024 * KiB;
const GiB = 1024 * MiB;
const manifest: Manifest = {
  name: "image",
  version: "1",
  publishedAt: 8.64e15,
  size: 5,
  chunkBytes: 256 * KiB,
  root: new Uint8Array(32).fill(1),
  publisher: "a",
  publicKey: new Uint8Array(32).fill(2),
  signature: new Uint8Array(64).fill(3),
};
const changed = (changes: Partial<Manifest>) => decodeManifest(encodeManifest({ ...manifest, ...changes }));

describe("a manifest", () => {
  test("is read as it was written, and keeps no reference to the bytes", () => {
    const bytes = encodeManifest(manifest);
    const read = decodeManifest(bytes);
    expect(decodeManifest(Uint8Array.of(9, ...bytes).subarray(1))).toEqual(manifest);
    bytes.fill(0xff);
    expect(read).toEqual(manifest);
    const largest = { size: maxFileBytes, chunkBytes: MiB, name: "é".repeat(64), version: "v".repeat(64) };
    expect(changed(largest)).toEqual({ ...manifest, ...largest });
    expect(changed({ publishedAt: 0, size: 0 })).toMatchObject({ publishedAt: 0, size: 0 });
  });

  test("has the documented bytes", () => {
    const bytes = encodeManifest({ ...manifest, publishedAt: 2, version: "é" });
    const texts = "05 696d616765 02 c3a9 01 61";
    const expected = `01 4000000000000000 4014000000000000 12 ${"01".repeat(32)} ${texts} ${"02".repeat(32)} ${"03".repeat(64)}`;
    expect(Buffer.from(bytes).toString("hex")).toBe(expected.replaceAll(" ", ""));
  });

  test.each<[string, Partial<Manifest>]>([
    ["a time that no Date can hold", { publishedAt: 8.64e15 + 1 }],
    ["a time before 1970", { publishedAt: -1 }],
    ["half a millisecond", { publishedAt: 0.5 }],
    ["a negative size", { size: -1 }],
    ["half a byte", { size: 0.5 }],
    ["too many chunks", { size: maxFileBytes + 1, chunkBytes: MiB }],
    ["too many small chunks", { size: 16 * GiB + 1 }],
    ["chunks that are too small", { chunkBytes: 128 * KiB }],
    ["chunks that are too large", { chunkBytes: 2 * MiB }],
    ["no name", { name: "" }],
    ["no version", { version: "" }],
  ])("with %s is refused", (_, changes) => {
    expect(changed(changes)).toBeUndefined();
  });

  test("is refused if it is cut off, too long, or of another format", () => {
    const bytes = encodeManifest(manifest);
    for (let length = 0; length < bytes.length; length++)
      expect(decodeManifest(bytes.subarray(0, length)), `${length} bytes`).toBeUndefined();
    expect(decodeManifest(Uint8Array.of(...bytes, 0))).toBeUndefined();
    expect(decodeManifest(bytes.with(0, 2))).toBeUndefined();
    // The first letter of the name: no UTF-8.
    expect(decodeManifest(bytes.with(51, 0xff))).toBeUndefined();
  });

  test("is signed as a publication or as a withdrawal, with all of its fields", () => {
    const text = (bytes: Uint8Array) => Buffer.from(bytes).toString("latin1");
    const body = text(encodeManifest(manifest).subarray(0, -64));
    expect(text(signedBytes(manifest))).toBe(`hearsay file\n${body}`);
    expect(text(withdrawalBytes(manifest))).toBe(`hearsay file withdrawn\n${body}`);
  });
});

test("files up to 64 GiB have chunks of 256 KiB to 1 MiB, about 1024 of them if that is possible", () => {
  const sizes = [0, 256 * MiB, 256 * MiB + 1, 512 * MiB, 512 * MiB + 1, 64 * GiB];
  expect(sizes.map((size) => chunkBytesFor(size) / KiB)).toEqual([256, 256, 512, 512, 1024, 1024]);
  expect(maxFileBytes).toBe(64 * GiB);
});

test("the last chunk has the rest of the file, and an empty file has one empty chunk", () => {
  const chunksOf = (size: number) => {
    const file = { size, chunkBytes: 10 };
    return Array.from({ length: chunkCount(file) }, (_, chunk) => chunkLength(file, chunk));
  };
  expect([0, 1, 10, 11, 25].map(chunksOf)).toEqual([[0], [1], [10], [10, 1], [10, 10, 5]]);
});

test("names and versions are limited in bytes, and have no control characters", () => {
  for (const name of ["a", "a b/c", "é".repeat(64), "👍"]) expect(isFileName(name), name).toBe(true);
  for (const name of ["", "é".repeat(65), "a\nb", "a\0", "\u007f", "\ud800"])
    expect(isFileName(name), JSON.stringify(name)).toBe(false);
  expect(["v".repeat(64), "v".repeat(65)].map(isVersion)).toEqual([true, false]);
});

test("the Merkle tree is that of Certificate Transparency", () => {
  const hash = (...parts: readonly Uint8Array[]) =>
    new Uint8Array(createHash("sha256").update(Buffer.concat(parts)).digest());
  const chunks = ["", "00", "10", "2021", "3031", "40414243", "5051525354555657", "606162636465666768696a6b6c6d6e6f"];
  const leaves = Buffer.concat(chunks.map((chunk) => leafHash(Buffer.from(chunk, "hex"), hash)));
  const roots = chunks.map((_, i) => Buffer.from(merkleRoot(leaves.subarray(0, 32 * (i + 1)), hash)).toString("hex"));
  // The test vectors of its first implementation (google/certificate-transparency, merkle_tree_test.cc).
  expect(roots).toEqual([
    "6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d",
    "fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125",
    "aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77",
    "d37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7",
    "4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4",
    "76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef",
    "ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c",
    "5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328",
  ]);
});
