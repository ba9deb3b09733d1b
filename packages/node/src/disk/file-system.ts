/**
 * The functions of `node:fs` that write this project's files, in an asynchronous and a synchronous form. Tests replace them to
 * simulate a full disk or the rules of Windows.
 */
import {
  type BigIntStats,
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { type FileHandle, open, readlink, realpath, rename, rm, stat, truncate } from "node:fs/promises";

export type Awaitable<T> = T | Promise<T>;

/** An open file: a `FileHandle` of `node:fs/promises`, or a `SyncFile`. */
export interface OpenFile {
  stat(): Awaitable<Pick<Stats, "uid" | "gid">>;
  /** Writes all bytes at the current position, or throws. */
  writeFile(data: Uint8Array): Awaitable<void>;
  truncate(bytes: number): Awaitable<void>;
  chmod(mode: number): Awaitable<void>;
  chown(uid: number, gid: number): Awaitable<void>;
  sync(): Awaitable<void>;
  close(): Awaitable<void>;
}

export interface AnyFileSystem {
  open(path: string, flags: string, mode?: number): Awaitable<OpenFile>;
  rename(from: string, to: string): Awaitable<void>;
  rm(path: string, options: { readonly force: boolean }): Awaitable<void>;
  stat(path: string): Awaitable<BigIntStats>;
  realpath(path: string): Awaitable<string>;
  readlink(path: string): Awaitable<string>;
}

export interface FileSystem extends AnyFileSystem {
  open(path: string, flags: string, mode?: number): Promise<FileHandle>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: { readonly force: boolean }): Promise<void>;
  stat(path: string): Promise<BigIntStats>;
  /** Truncates by path: Windows does not truncate a file through a handle that was opened for appending. */
  truncate(path: string, bytes: number): Promise<void>;
}

export const realFileSystem: FileSystem = {
  open,
  rename,
  rm,
  stat: (path) => stat(path, { bigint: true }),
  realpath,
  readlink,
  truncate,
};

class SyncFile implements OpenFile {
  readonly #fd: number;

  constructor(fd: number) {
    this.#fd = fd;
  }

  stat = () => fstatSync(this.#fd);
  writeFile = (data: Uint8Array) => writeFileSync(this.#fd, data);
  truncate = (bytes: number) => ftruncateSync(this.#fd, bytes);
  chmod = (mode: number) => fchmodSync(this.#fd, mode);
  chown = (uid: number, gid: number) => fchownSync(this.#fd, uid, gid);
  sync = () => fsyncSync(this.#fd);
  close = () => closeSync(this.#fd);
}

export const syncFileSystem: AnyFileSystem = {
  open: (path, flags, mode) => new SyncFile(openSync(path, flags, mode)),
  rename: renameSync,
  rm: rmSync,
  stat: (path) => statSync(path, { bigint: true }),
  realpath: (path) => realpathSync(path),
  readlink: (path) => readlinkSync(path),
};
