import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { type ListenOptions, Server } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { needsLinux, needsUnix } from "../../../../tests/needs.ts";
import { leaveLock } from "../testing/leave-lock.ts";
import { FolderLock } from "./folder-lock.ts";

const root = mkdtempSync(join(tmpdir(), "hearsay-lock-"));
afterAll(() => rmSync(root, { recursive: true, force: true }));
afterEach(() => void vi.restoreAllMocks());

const needsSockets = needsUnix("sockets in folders");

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

test("of two nodes that find the lock of a dead process, one gets the folder", needsSockets, async () => {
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

test("without /proc, a folder with a long path is locked, also after a crash", needsSockets, async () => {
  const folder = newFolder("é".repeat(60));
  await leaveLock(folder);
  const listen = vi.spyOn(Server.prototype, "listen");
  const lock = await FolderLock.take(folder, "darwin");
  expect(await FolderLock.take(folder, "darwin")).toBeUndefined();
  const { path } = listen.mock.calls[0]![0] as ListenOptions;
  expect(existsSync(dirname(path!)), "the symbolic link").toBe(false);
  await lock!.release();
  expect(readdirSync(folder)).toEqual([]);
});

test("on Windows a named pipe locks a folder under all its names", needsLinux("abstract sockets"), async () => {
  const { listen } = Server.prototype;
  // Like a named pipe, an abstract socket has no file and ends with its process.
  vi.spyOn(Server.prototype, "listen").mockImplementation(function (this: Server, options, done) {
    expect(options.path).toMatch(/^\\\\\.\\pipe\\[\w-]+$/);
    return listen.call(this, { ...options, path: `\0${options.path}` }, done);
  });
  const take = (folder: string) => FolderLock.take(folder, "win32");
  const [folder, alias] = [newFolder("pipe"), join(root, "alias")];
  symlinkSync(folder, alias);
  const locks = [await take(folder), await take(newFolder("other"))];
  expect([await take(folder), await take(alias)]).toEqual([undefined, undefined]);
  for (const lock of locks) await lock!.release();
  await (await take(alias))!.release();
});

test.each([
  ["sockets", process.platform],
  ["pipes", "win32"],
])("without %s, the node gets the folder and a warning", async (name, platform) => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  vi.spyOn(Server.prototype, "listen").mockImplementation(() => {
    throw Object.assign(new Error("listen ENOTSUP"), { code: "ENOTSUP" });
  });
  const folder = newFolder(name);
  await (await FolderLock.take(folder, platform))!.release();
  expect(warn).toHaveBeenCalledExactlyOnceWith(
    `${folder} cannot be locked (ENOTSUP); make sure that no other node uses this folder`,
    { type: "HearsayWarning", code: "HEARSAY_FOLDER_NOT_LOCKED" },
  );
});

test("the garbage collector closes no handle of an unreleased lock", needsLinux("/proc"), async () => {
  const folder = newFolder("unreleased");
  await FolderLock.take(folder);
  setFlagsFromString("--expose-gc");
  for (let i = 0; i < 3; i++) {
    await new Promise(setImmediate);
    runInNewContext("gc")();
  }
  const descriptors = readdirSync("/proc/self/fd").map((name) => `/proc/self/fd/${name}`);
  expect(descriptors.filter(existsSync).map((path) => readlinkSync(path))).toContain(folder);
});
