/**
 * Reserves a folder for one node. Node.js has no file locks, and process ids say nothing about processes in other containers. So the lock
 * is a local socket in the folder: the system closes it when its process ends, also by a crash, and the next node then takes its place.
 *
 * The socket gets its name `lock` only when it accepts connections. So a refused connection proves that the owner has ended.
 */
import { randomBytes } from "node:crypto";
import { type FileHandle, link, open, rename, rm } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { join } from "node:path";
import { systemCode } from "../api/errors.ts";

/** Name of the lock in its folder. */
export const lockName = "lock";
/** Attempts to replace the lock of an ended process. Each one fails only if another node does the same at that moment. */
const attempts = 5;

export class FolderLock {
  readonly #place: Place;
  /** Undefined where the file system has no sockets or no hard links: then nothing is locked. */
  readonly #server: Server | undefined;

  private constructor(place: Place, server: Server | undefined) {
    this.#place = place;
    this.#server = server;
  }

  /**
   * Resolves to undefined if another node has the folder.
   * @throws the system's error if the folder cannot be opened
   */
  static async take(folder: string): Promise<FolderLock | undefined> {
    const place = await Place.open(folder);
    const path = place.path(lockName);
    const own = place.path(newName());
    const server = await listen(own).catch(() => undefined);
    try {
      for (let attempt = 0; server !== undefined && attempt < attempts; attempt++) {
        const isTaken = await link(own, path).then(
          () => false,
          (error: unknown) => {
            if (systemCode(error) === "EEXIST") return true;
            throw error;
          },
        );
        if (!isTaken) return new FolderLock(place, server);
        if (!(await removeStale(place, path))) break;
      }
    } catch {
      await end(server);
      return new FolderLock(place, undefined);
    } finally {
      await rm(own, { force: true }).catch(() => {});
    }
    if (server === undefined) return new FolderLock(place, undefined);
    await end(server);
    await place.close();
    return undefined;
  }

  /** Whether a node had this folder and its process has ended. False if the folder was never locked. */
  static async isAbandoned(folder: string): Promise<boolean> {
    const place = await Place.open(folder).catch(() => undefined);
    const state = place && (await stateOf(place.path(lockName)));
    await place?.close();
    return state === "ended";
  }

  async release(): Promise<void> {
    if (this.#server) await rm(this.#place.path(lockName), { force: true }).catch(() => {});
    await end(this.#server);
    await this.#place.close();
  }
}

/** Names files in a folder. The path of a socket may have only about a hundred bytes, which the system's name of an open folder keeps. */
class Place {
  readonly #folder: string;
  readonly #handle: FileHandle | undefined;

  private constructor(folder: string, handle: FileHandle | undefined) {
    this.#folder = folder;
    this.#handle = handle;
  }

  static async open(folder: string): Promise<Place> {
    return new Place(folder, process.platform === "linux" ? await open(folder, "r") : undefined);
  }

  path(name: string): string {
    return join(this.#handle ? `/proc/self/fd/${this.#handle.fd}` : this.#folder, name);
  }

  async close(): Promise<void> {
    await this.#handle?.close();
  }
}

/** Removes the lock of a process that has ended. Returns false if its owner lives. */
async function removeStale(place: Place, path: string): Promise<boolean> {
  if ((await stateOf(path)) === "lives") return false;
  const old = place.path(newName());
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

function stateOf(path: string): Promise<"lives" | "ended" | "missing"> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.on("connect", () => {
      socket.destroy();
      resolve("lives");
    });
    socket.on("error", (error) => {
      const code = systemCode(error);
      resolve(code === "ECONNREFUSED" ? "ended" : code === "ENOENT" ? "missing" : "lives");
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

function end(server: Server | undefined): Promise<void> {
  return new Promise((resolve) => {
    if (server) server.close(() => resolve());
    else resolve();
  });
}

const newName = () => `${lockName}-${randomBytes(6).toString("hex")}`;
