/** Tests the folder of files: its errors, and the space that downloads reserve. */

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";
import { afterAll, expect, test } from "vitest";
import { errorText } from "../../../../node/src/testing/plain-text.ts";
import type { Manifest } from "../protocol/manifest.ts";
import { type Content, FileStore, storageError } from "./file-store.ts";

const folder = mkdtempSync(join(tmpdir(), "hearsay-file-store-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const describe = (name: string, content: Partial<Content> = {}): Manifest => ({
  name,
  version: "1",
  publishedAt: 0,
  size: 100,
  chunkBytes: 262_144,
  publisher: "a",
  root: new Uint8Array(32),
  publicKey: new Uint8Array(32),
  signature: new Uint8Array(64),
  ...content,
});

let stores = 0;
async function storeOf(maxBytes: number, isNeeded = (_: string) => false) {
  const path = join(folder, `${++stores}`);
  const store = await FileStore.open(path, maxBytes, isNeeded, realDisk);
  const outcome = async (act: () => Promise<unknown>) => {
    try {
      await act();
      return "done";
    } catch (error) {
      return errorText(error).replaceAll(path, "FOLDER").replaceAll(folder, "TMP");
    }
  };
  const names = () => store.files().map(({ manifest }) => manifest.name);
  return { names, outcome, path, store };
}

test("what cannot be published", async () => {
  const { names, outcome, path, store } = await storeOf(1000);
  const add = (source: string, signal?: AbortSignal) =>
    outcome(() => store.import(source, async (content) => describe("a", content), signal, 0));
  const small = join(folder, "small");
  const large = join(folder, "large");
  writeFileSync(small, "x".repeat(10));
  writeFileSync(large, "x".repeat(1001));
  mkdirSync(join(folder, "sub"));
  expect([
    await add(join(folder, "missing")),
    await add(join(folder, "sub")),
    await add(large),
    await add(small, AbortSignal.abort(new Error("enough"))),
    await add(small),
    await add(small),
  ]).toEqual([
    "FILE_STORAGE | TMP/missing cannot be read (ENOENT)",
    "FILE_STORAGE | TMP/sub is not a regular file",
    "FILE_STORAGE | FOLDER does not have room for 1001 bytes: files.maxBytes is 1000; remove unneeded files",
    "Error: enough",
    "done",
    "done",
  ]);
  expect([names(), readdirSync(path).filter((name) => name.endsWith(".new"))]).toEqual([["a"], []]);
  const refused = outcome(() => store.import(small, () => Promise.reject(new Error("not signed")), undefined, 0));
  expect(await refused).toBe("Error: not signed");
  await store.close();
});

test("downloads that begin at the same time reserve their space", async () => {
  const { outcome, store } = await storeOf(250);
  const create = (name: string) => outcome(() => store.create(describe(name), false, 0));
  expect(await Promise.all([create("a"), create("b"), create("c"), create("a")])).toEqual([
    "done",
    "done",
    "FILE_STORAGE | FOLDER does not have room for 100 bytes: files.maxBytes is 250; remove unneeded files",
    "done",
  ]);
  expect(store.files()).toHaveLength(2);
  await store.close();
});

test("the least recently used file makes way, but no pinned one, and for a roll-out's file only another one", async () => {
  const { names, outcome, store } = await storeOf(300, (name) => name.startsWith("needed"));
  const source = join(folder, "source");
  writeFileSync(source, "x".repeat(100));
  const add = async (name: string, wallMs: number) => {
    const result = await outcome(() =>
      store.import(source, async (content) => describe(name, content), undefined, wallMs),
    );
    return `${result === "done" ? name : "refused"}: ${names().sort().join(" ")}`;
  };
  const unpin = async (...which: readonly string[]) => {
    for (const file of store.files()) if (which.includes(file.manifest.name)) await file.set({ pinned: false });
  };
  const steps = [await add("a", 3), await add("b", 1), await add("c", 2), await add("d", 4)];
  await unpin("a", "b", "c");
  steps.push(await add("d", 4), await add("needed", 0));
  await unpin("d", "needed");
  steps.push(await add("e", 5), await add("f", 6), await add("g", 7));
  expect(steps).toEqual([
    "a: a",
    "b: a b",
    "c: a b c",
    "refused: a b c",
    "d: a c d",
    "needed: a d needed",
    "e: d e needed",
    "f: e f needed",
    "refused: e f needed",
  ]);
  expect(await outcome(() => store.create(describe("needed-2"), false, 8))).toBe("done");
  expect(names().sort()).toEqual(["e", "f", "needed-2"]);
  await store.close();
});

test("no file is deleted for one that just fits, and as few as possible for a larger one", async () => {
  const { names, outcome, store } = await storeOf(300);
  const source = join(folder, "fitting");
  const add = async (name: string, bytes: number, wallMs: number) => {
    writeFileSync(source, "x".repeat(bytes));
    const sign = async (content: Content) => describe(name, content);
    const result = await outcome(() => store.import(source, sign, undefined, wallMs));
    for (const file of store.files()) await file.set({ pinned: false });
    return `${result}: ${names().join(" ")}`;
  };
  expect([await add("a", 100, 1), await add("b", 100, 2), await add("c", 100, 3), await add("d", 200, 4)]).toEqual([
    "done: a",
    "done: a b",
    "done: a b c",
    "done: c d",
  ]);
  await store.close();
});

test("copies that a crash has interrupted are deleted at the next start", async () => {
  const { path, store } = await storeOf(1000);
  await store.close();
  for (const name of ["1.new", "22.new", "x.new", "notes.txt"]) writeFileSync(join(path, name), "x");
  const again = await FileStore.open(path, 1000, () => false, realDisk);
  expect(readdirSync(path).filter((name) => /new|txt/.test(name))).toEqual(["notes.txt", "x.new"]);
  await again.close();
});

test("a store closes after a cleaner has deleted its temporary folder", async () => {
  const store = await FileStore.open(undefined, 1000, () => false, realDisk);
  rmSync(store.folder, { recursive: true });
  await expect(store.close()).resolves.toBeUndefined();
});

test("errors of the disk", () => {
  const text = (code: string) => errorText(storageError("FOLDER", Object.assign(new Error("odd"), { code })));
  expect(["ENOSPC", "EDQUOT", "EIO"].map(text)).toEqual([
    "FILE_STORAGE | FOLDER: the disk is full; free some space",
    "FILE_STORAGE | FOLDER: the disk is full; free some space",
    "FILE_STORAGE | FOLDER: cannot be read or written (EIO)",
  ]);
  const other = new Error("odd");
  expect(storageError("FOLDER", other)).toBe(other);
});
