/** Tests what a node has of a file after restarts and damage, with a real folder. */

import { appendFileSync, existsSync, mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterEach, expect, test } from "vitest";
import { addChunk } from "../protocol/chunk-set.ts";
import type { Manifest } from "../protocol/manifest.ts";
import { hashBytes, leafHash, merkleRoot } from "../protocol/merkle.ts";
import { sha256 } from "./hash.ts";
import { idOf, StoredFile } from "./stored-file.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-stored-file-"));
afterEach(() => {
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
});

const chunkBytes = 262_144;
/** Two whole chunks and a short one. */
const chunks = [chunkBytes, chunkBytes, 5].map((bytes, i) => Buffer.alloc(bytes, i + 1));
const hashes = new Uint8Array(3 * hashBytes);
for (const [i, chunk] of chunks.entries()) hashes.set(leafHash(chunk, sha256), i * hashBytes);
const manifest: Manifest = {
  name: "image",
  version: "1",
  publishedAt: 0,
  size: 2 * chunkBytes + 5,
  chunkBytes,
  publisher: "a",
  root: merkleRoot(hashes, sha256),
  publicKey: new Uint8Array(32),
  signature: new Uint8Array(64),
};
const id = idOf(manifest);
const at = (part: string) => join(folder, `${id}.${part}`);

async function begun(...numbers: readonly number[]): Promise<StoredFile> {
  const file = await StoredFile.create(folder, manifest, false, 5000, realDisk);
  expect(await file.setHashes(hashes)).toBe(true);
  for (const number of numbers) {
    await file.write(number, chunks[number]!);
    addChunk(file.have, number);
  }
  return file;
}

/** The file as the next process finds it. */
async function restarted(file: StoredFile): Promise<StoredFile> {
  await file.close();
  return (await StoredFile.read(folder, id, realDisk))!;
}

test("a download goes on with the chunks that it has", async () => {
  const first = await begun(2, 0);
  expect([first.bytes, first.path, first.wanted, first.pinned]).toEqual([chunkBytes + 5, at("part"), true, false]);
  await first.set({ pinned: true, wanted: false });
  const file = await restarted(first);
  expect([[...file.have], file.bytes, file.pinned, file.wanted]).toEqual([[0b101], chunkBytes + 5, true, false]);
  expect(file.isChunk(1, chunks[1]!)).toBe(true);
  await file.write(1, chunks[1]!);
  addChunk(file.have, 1);
  await file.finish();
  expect([file.isComplete, file.bytes, file.path, await file.check()]).toEqual([true, manifest.size, at("data"), true]);
  expect([existsSync(at("have")), existsSync(at("part"))]).toEqual([false, false]);
  await file.use(1_700_000_000_000);
  const last = await restarted(file);
  expect([last.isComplete, last.usedAt, [...last.have], last.bytes]).toEqual([
    true,
    1_700_000_000_000,
    [0b111],
    manifest.size,
  ]);
  await last.remove();
  expect(readdirSync(folder)).toEqual([]);
});

test("chunks that were damaged, and numbers that cannot be, do not count", async () => {
  const file = await begun(0, 1);
  await file.close();
  appendFileSync(at("have"), Uint8Array.of(0, 0, 0, 9, 0, 0, 0, 0, 0, 0));
  appendFileSync(at("part"), "x");
  truncateSync(at("part"), chunkBytes + 7);
  const again = (await StoredFile.read(folder, id, realDisk))!;
  expect([[...again.have], again.isComplete]).toEqual([[0b001], false]);
  // The half number at the end is not continued.
  await again.write(2, chunks[2]!);
  expect([...(await restarted(again)).have]).toEqual([0b101]);
});

test("wrong hashes and chunks are refused", async () => {
  const file = await StoredFile.create(folder, manifest, true, 0, realDisk);
  const wrong = hashes.slice();
  wrong[0]!++;
  expect([await file.setHashes(wrong), await file.setHashes(hashes.subarray(32)), file.isChunk(0, chunks[0]!)]).toEqual(
    [false, false, false],
  );
  await file.setHashes(hashes);
  expect([file.isChunk(0, chunks[0]!), file.isChunk(0, chunks[1]!), file.isChunk(2, chunks[2]!.subarray(1))]).toEqual([
    true,
    false,
    false,
  ]);
  // Nothing of the content is there yet.
  expect(await file.chunk(0)).toBeUndefined();
});

test("a file whose description is damaged, or belongs to another one, is not read", async () => {
  const file = await begun();
  await file.close();
  const other = idOf({ ...manifest, version: "2" });
  writeFileSync(join(folder, `${other}.json`), JSON.stringify({ manifest: "AAAA" }));
  expect(await StoredFile.read(folder, other, realDisk)).toBeUndefined();
  for (const text of ["", "{", "null", "{}", '{"manifest": 5}']) {
    writeFileSync(at("json"), text);
    expect(await StoredFile.read(folder, id, realDisk), text).toBeUndefined();
  }
});

test("a finished file that is gone has no chunks, and a closed one is not written", async () => {
  const file = await begun(0, 1, 2);
  await file.finish();
  rmSync(at("data"));
  expect(await file.chunk(0)).toBeUndefined();
  await expect(file.write(0, chunks[0]!)).rejects.toThrow("is closed");
  await file.remove();
  const closed = await begun();
  await closed.close();
  await expect(closed.write(0, chunks[0]!)).rejects.toThrow("is closed");
});

test("no write is under way when the file has closed", async () => {
  const file = await StoredFile.create(folder, manifest, false, 5000, realDisk);
  const writing = file.setHashes(hashes);
  await file.close();
  expect(readdirSync(folder).sort()).toEqual([`${id}.hashes`, `${id}.json`]);
  await writing;
});
