/**
 * Reserves a folder for one node. Node.js has no file locks, and process ids say nothing about processes in other containers. So the lock
 * is a local socket in the folder: the system closes it when its process ends, also by a crash, and the next node then takes its place.
 *
 * The socket gets its name `lock` only when it accepts connections. So a refused connection proves that the owner has ended.
 *
 * On Windows, Node.js has no sockets in folders. There the lock is a named pipe, whose name follows from the folder's path.
 */

import { createHash, randomBytes } from "node:crypto";
import { type FileHandle, link, open, realpath, rename, rm, symlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { basename, dirname, join } from "node:path";
import { systemCode } from "../api/errors.ts";
import { warnOnce } from "../log/process-warning.ts";
import { fileCode } from "./file-problem.ts";

/** Name of the lock in its folder. */
export const lockName = "lock";
/** Attempts to replace the lock of an ended process. Each one fails only if another node does the same at that moment. */
const attempts = 5;
/** Longest path of a socket on macOS and BSD (`sun_path`). Node.js may silently truncate a longer path. */
const maxSocketPathBytes = 103;

export class FolderLock {
  readonly #openFolder: OpenFolder;
  /** Undefined where the file system has no sockets or no hard links: then nothing is locked. */
  readonly #server: Server | undefined;

  private constructor(openFolder: OpenFolder, server: Server | undefined) {
    this.#openFolder = openFolder;
    this.#server = server;
  }

  /**
   * Resolves to undefined if another node has the folder. Emits a process warning if the folder cannot be locked.
   * @throws the system's error if the folder cannot be opened
   */
  static async take(folder: string, platform: string = process.platform): Promise<FolderLock | undefined> {
    const openFolder = await OpenFolder.open(folder, platform);
    const path = openFolder.path(lockName);
    const own = openFolder.path(newName());
    let server: Server | undefined;
    try {
      if (platform === "win32") return new FolderLock(openFolder, await listen(await pipeOf(folder)));
      server = await withShortPath(own, listen);
      for (let attempt = 0; attempt < attempts; attempt++) {
        const isTaken = await link(own, path).then(
          () => false,
          (error: unknown) => {
            if (systemCode(error) === "EEXIST") return true;
            throw error;
          },
        );
        if (!isTaken) return new FolderLock(openFolder, server);
        if (!(await removeStale(openFolder, path))) break;
      }
    } catch (error) {
      if (platform === "win32" && systemCode(error) === "EADDRINUSE") return undefined;
      await end(server);
      const text = `${folder} cannot be locked (${fileCode(error)}); make sure that no other node uses this folder`;
      warnOnce("HEARSAY_FOLDER_NOT_LOCKED", text);
      return new FolderLock(openFolder, undefined);
    } finally {
      await rm(own, { force: true }).catch(() => {});
    }
    await end(server);
    await openFolder.close();
    return undefined;
  }

  /** Whether a node had this folder and its process has ended. False if the folder was never locked, and on Windows. */
  static async isAbandoned(folder: string): Promise<boolean> {
    const openFolder = await OpenFolder.open(folder, process.platform).catch(() => undefined);
    const state = openFolder && (await stateOf(openFolder.path(lockName)));
    await openFolder?.close();
    return state === "ended";
  }

  async release(): Promise<void> {
    if (this.#server) await rm(this.#openFolder.path(lockName), { force: true }).catch(() => {});
    await end(this.#server);
    await this.#openFolder.close();
  }
}

/** Keeps the handles of a node that is never closed, as in a test pool. Node.js 26 throws if it garbage-collects an open handle. */
const openHandles = new Set<FileHandle>();

/** Names files in a folder. The path of a socket may have only about a hundred bytes, which the system's name of an open folder keeps. */
class OpenFolder {
  readonly #folder: string;
  readonly #handle: FileHandle | undefined;

  private constructor(folder: string, handle: FileHandle | undefined) {
    this.#folder = folder;
    this.#handle = handle;
    if (handle) openHandles.add(handle);
  }

  static async open(folder: string, platform: string): Promise<OpenFolder> {
    return new OpenFolder(folder, platform === "linux" ? await open(folder, "r") : undefined);
  }

  path(name: string): string {
    return join(this.#handle ? `/proc/self/fd/${this.#handle.fd}` : this.#folder, name);
  }

  async close(): Promise<void> {
    if (this.#handle) openHandles.delete(this.#handle);
    await this.#handle?.close();
  }
}

/** Removes the lock of a process that has ended. Returns false if its owner lives. */
async function removeStale(openFolder: OpenFolder, path: string): Promise<boolean> {
  if ((await stateOf(path)) === "lives") return false;
  const old = openFolder.path(newName());
  try {
    await rename(path, old);
  } catch {
    // Another node was faster.
    return true;
  }
  // Another node may have replaced the lock after the look at it.
  const lives = (await stateOf(old)) === "lives";
  if (lives) await link(old, path).catch(() => {});
  await rm(old, { force: true });
  return !lives;
}

async function pipeOf(folder: string): Promise<string> {
  const hash = createHash("sha256").update(await realpath(folder));
  return `\\\\.\\pipe\\hearsay-${hash.digest("hex")}`;
}

/** Calls `use` with a path that fits a socket address. A long path gets a symbolic link in /tmp, because TMPDIR can be long, too. */
async function withShortPath<T>(path: string, use: (path: string) => Promise<T>): Promise<T> {
  if (Buffer.byteLength(path) <= maxSocketPathBytes) return use(path);
  const alias = `/tmp/hearsay-${newName()}`;
  await symlink(await realpath(dirname(path)), alias);
  return use(join(alias, basename(path))).finally(() => rm(alias).catch(() => {}));
}

async function stateOf(path: string): Promise<"lives" | "ended" | "missing"> {
  const code = await withShortPath(path, probe).catch(systemCode);
  // For an ordinary file, Linux answers ECONNREFUSED and macOS ENOTSOCK.
  return code === "ECONNREFUSED" || code === "ENOTSOCK" ? "ended" : code === "ENOENT" ? "missing" : "lives";
}

function probe(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(path).on("error", reject);
    socket.on("connect", () => {
      socket.destroy();
      resolve();
    });
  });
}

function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.on("error", reject);
    // `exclusive`: in a cluster, the primary process would own the socket.
    server.listen({ path, exclusive: true }, () => resolve(server.unref()));
  });
}

async function end(server: Server | undefined): Promise<void> {
  if (server) await new Promise((resolve) => server.close(resolve));
}

const newName = () => `${lockName}-${randomBytes(6).toString("hex")}`;
