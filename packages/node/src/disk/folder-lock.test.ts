import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { leaveLock } from "../testing/leave-lock.ts";
import { FolderLock } from "./folder-lock.ts";

const root = mkdtempSync(join(tmpdir(), "hearsay-lock-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const newFolder = (name: string) => {
  const folder = join(root, name);
  mkdirSync(folder);
  return folder;
};

test("a folder belongs to one node until it is released", async () => {
  // Longer than the name of a socket may be.
  const folder = newFolder("x".repeat(150));
  const lock = await FolderLock.take(folder);
  expect(lock).toBeDefined();
  expect(await FolderLock.take(folder)).toBeUndefined();
  expect(await FolderLock.isAbandoned(folder)).toBe(false);
  await lock!.release();
  expect(readdirSync(folder)).toEqual([]);
  const next = await FolderLock.take(folder);
  expect(next).toBeDefined();
  await next!.release();
});

test("of two nodes that find the lock of a dead process, one gets the folder", async () => {
  const folder = newFolder("crashed");
  await leaveLock(folder);
  expect(readdirSync(folder)).toEqual(["lock"]);
  expect(await FolderLock.isAbandoned(folder)).toBe(true);
  const locks = await Promise.all(Array.from({ length: 2 }, () => FolderLock.take(folder)));
  expect(locks.filter((lock) => lock !== undefined)).toHaveLength(1);
  expect(readdirSync(folder)).toEqual(["lock"]);
  for (const lock of locks) await lock?.release();
});

test("an ordinary file with the name of the lock keeps no node out", async () => {
  const folder = newFolder("file");
  writeFileSync(join(folder, "lock"), "");
  const lock = await FolderLock.take(folder);
  expect(await FolderLock.take(folder)).toBeUndefined();
  await lock!.release();
});
