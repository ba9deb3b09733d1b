/** The real disk, with the calls of logs and leases on a `DiskThread`. A file descriptor never leaves the thread that has opened it. */

import { type Disk, type DiskFile, type FileStats, realDisk } from "./disk.ts";
import { type DiskThread, ThreadEnded } from "./disk-thread.ts";

type PlainStats = Omit<FileStats, "isFile"> & { readonly isFile: boolean };

const withMethod = (stats: PlainStats): FileStats => ({ ...stats, isFile: () => stats.isFile });

/** Its calls reject with `ThreadEnded` when the thread has ended. */
export function threadDisk(thread: DiskThread): Disk {
  return {
    ...realDisk,
    open: async (path, flags, mode) => threadFile(thread, await thread.call("open", path, flags, mode)),
    stat: (path) => thread.call<PlainStats>("stat", path).then(withMethod),
    rename: (from, to) => thread.call("rename", from, to),
    rm: (path, options) => thread.call("rm", path, options),
    realpath: (path) => thread.call("realpath", path),
    readlink: (path) => thread.call("readlink", path),
    readFile: (path) => thread.call<Uint8Array>("readFile", path).then((bytes) => Buffer.from(bytes)),
    readdir: (folder) => thread.call("readdir", folder),
    truncate: (path, bytes) => thread.call("truncate", path, bytes),
  };
}

function threadFile(thread: DiskThread, fd: number): DiskFile {
  return {
    shouldReopen: () => thread.hasEnded,
    stat: () => thread.call<PlainStats>("fstat", fd).then(withMethod),
    async read(buffer, offset, length, position) {
      const bytes = await thread.call<Uint8Array>("read", fd, length, position);
      buffer.set(bytes, offset);
      return { bytesRead: bytes.length };
    },
    write: async (...place) => ({ bytesWritten: await thread.call("write", fd, ...place) }),
    readFile: () => thread.call<Uint8Array>("readFile", fd).then((bytes) => Buffer.from(bytes)),
    writeFile: (data) => thread.call("writeFile", fd, data),
    truncate: (bytes) => thread.call("ftruncate", fd, bytes),
    chmod: (mode) => thread.call("fchmod", fd, mode),
    chown: (uid, gid) => thread.call("fchown", fd, uid, gid),
    sync: () => thread.call("fsync", fd),
    close: () =>
      thread.call<void>("close", fd).catch((error: unknown) => {
        // Node.js closes the files of a thread that ends (`trackUnmanagedFds`).
        if (!(error instanceof ThreadEnded)) throw error;
      }),
  };
}
