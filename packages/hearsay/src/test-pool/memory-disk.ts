/**
 * The disk of one machine of a test pool. It has files only: every folder exists. Calls take no virtual time. Names reach the
 * disk at once, and the content of a file when it is synced.
 */

import { constants } from "node:fs";
import { basename, dirname, resolve, sep } from "node:path";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { Disk, DiskFile, FileStats, Promised, SyncDisk } from "@hearsay/node/disk/disk";
import type { TestDisk } from "./api.ts";

const { O_APPEND, O_CREAT, O_EXCL } = constants;
const flagBits: Readonly<Record<string, number>> = {
  a: O_CREAT | O_APPEND,
  "a+": O_CREAT | O_APPEND,
  wx: O_CREAT | O_EXCL,
};

const failure = (code: string, path: string) => Object.assign(new Error(`${code}: ${path}`), { code });

export class Inode {
  readonly number: number;
  mode: number;
  changedMs = 0;
  data: Buffer = Buffer.alloc(0);
  /** The content after a power cut. Shares the memory of `data` until a write would change it. */
  synced = this.data;

  constructor(number: number, mode: number) {
    this.number = number;
    this.mode = mode;
  }

  write(bytes: Uint8Array, position: number): void {
    const { buffer, length } = this.data;
    const size = Math.max(length, position + bytes.length);
    const isShared = buffer === this.synced.buffer && position < this.synced.length;
    if (isShared || size > buffer.byteLength) {
      const larger = Buffer.alloc(Math.ceil(1.25 * size));
      larger.set(this.data);
      this.data = larger.subarray(0, size);
    } else this.data = Buffer.from(buffer, 0, size).fill(0, length);
    this.data.set(bytes, position);
  }

  truncate(size: number): void {
    const old = this.data;
    this.data = Buffer.alloc(size);
    old.copy(this.data);
  }

  stat(): FileStats {
    const mtimeMs = BigInt(this.changedMs);
    return {
      isFile: () => true,
      size: BigInt(this.data.length),
      mode: BigInt(this.mode),
      ino: BigInt(this.number),
      uid: 0n,
      gid: 0n,
      dev: 0n,
      nlink: 1n,
      mtimeMs,
      mtimeNs: mtimeMs * 1_000_000n,
      ctimeNs: 0n,
    };
  }
}

export class MemoryDisk implements TestDisk {
  isFull = false;
  readonly #files = new Map<string, Inode>();
  readonly #wallNow: () => number;
  #made = 0;

  constructor(wallNow: () => number) {
    this.#wallNow = wallNow;
  }

  read(path: string): Buffer | undefined {
    const file = this.#files.get(resolve(path));
    return file && Buffer.from(file.data);
  }

  write(path: string, content: string | Uint8Array): void {
    const file = this.#files.get(resolve(path)) ?? this.#create(path, 0o600);
    file.truncate(0);
    file.write(Buffer.from(content), 0);
    file.synced = file.data;
    file.changedMs = this.#wallNow();
  }

  remove(path: string): void {
    const full = resolve(path);
    for (const name of this.#files.keys()) if (name === full || name.startsWith(full + sep)) this.#files.delete(name);
  }

  paths(): string[] {
    return [...this.#files.keys()].sort();
  }

  cutPower(): void {
    for (const file of this.#files.values()) file.data = file.synced;
  }

  /** The disk as one process sees it. After `killed` has fired, no call of the process has an effect. */
  mount(killed: AbortSignal): Disk {
    const temporary = `/tmp/hearsay-files-${++this.#made}`;
    onAbort(killed, () => this.remove(temporary));
    const sync: SyncDisk = {
      open: (...args) => guarded(this.#open(...args), killed),
      rename: (from, to) => {
        const file = this.#find(from);
        this.#files.delete(resolve(from));
        this.#files.set(resolve(to), file);
      },
      rm: (path) => this.remove(path),
      stat: (path) => this.#find(path).stat(),
      realpath: (path) => this.#find(path) && resolve(path),
      readlink: (path) => {
        throw failure("EINVAL", path);
      },
    };
    const calls = {
      ...sync,
      open: (...args: Parameters<SyncDisk["open"]>): DiskFile => promised(guarded(this.#open(...args), killed)),
      readFile: (path: string) => Buffer.from(this.#find(path).data),
      lstat: sync.stat,
      truncate: (path: string, bytes: number) => this.#find(path).truncate(bytes),
      chmod: (path: string, mode: number) => void Object.assign(this.#find(path), { mode }),
      touch: (path: string, changedMs: number) => void Object.assign(this.#find(path), { changedMs }),
      link: (from: string, to: string) => void this.#files.set(resolve(to), this.#find(from)),
      readdir: (folder: string) =>
        this.paths().flatMap((path) => (dirname(path) === resolve(folder) ? basename(path) : [])),
      makeFolder: () => {},
      temporaryFolder: () => temporary,
      lock: () => ({ release: async () => {} }),
      freeBytes: () => (this.isFull ? 0 : Number.MAX_SAFE_INTEGER),
    };
    return { ...promised(guarded(calls, killed)), sync: guarded(sync, killed) };
  }

  #find(path: string): Inode {
    const file = this.#files.get(resolve(path));
    if (file === undefined) throw failure("ENOENT", path);
    return file;
  }

  #create(path: string, mode: number): Inode {
    const file = new Inode(++this.#made, mode);
    this.#files.set(resolve(path), file);
    return file;
  }

  #open(path: string, flags: string | number, mode = 0o644) {
    const bits = typeof flags === "number" ? flags : (flagBits[flags] ?? 0);
    const exists = this.#files.has(resolve(path));
    if (exists && bits & O_EXCL) throw failure("EEXIST", path);
    const file = !exists && bits & O_CREAT ? this.#create(path, mode) : this.#find(path);
    let position = 0;
    const write = (data: Uint8Array, offset: number, length: number, at: number) => {
      if (this.isFull && length > 0) throw failure("ENOSPC", path);
      file.write(data.subarray(offset, offset + length), bits & O_APPEND ? file.data.length : at);
      file.changedMs = this.#wallNow();
      position = at + length;
      return { bytesWritten: length };
    };
    return {
      stat: () => file.stat(),
      read: (buffer: Uint8Array, offset: number, length: number, at: number) => ({
        bytesRead: file.data.subarray(at, at + length).copy(buffer, offset),
      }),
      readFile: () => Buffer.from(file.data),
      write,
      writeFile: (data: Uint8Array) => void write(data, 0, data.length, position),
      truncate: (bytes: number) => file.truncate(bytes),
      chmod: (newMode: number) => void Object.assign(file, { mode: newMode }),
      chown: () => {},
      sync: () => void Object.assign(file, { synced: file.data }),
      close: () => {},
    };
  }
}

type Call = (...args: unknown[]) => unknown;

function wrapped<T>(calls: object, wrap: (call: Call) => Call): T {
  return Object.fromEntries(Object.entries(calls).map(([name, call]) => [name, wrap(call)])) as T;
}

/** The same calls with promises. */
const promised = <T extends object>(calls: T) =>
  wrapped<Promised<T>>(
    calls,
    (call) =>
      async (...args) =>
        call(...args),
  );

/** The same calls, which fail after the signal has fired. Closing a file still succeeds. */
const guarded = <T extends object>(calls: T, killed: AbortSignal): T => ({
  ...wrapped<T>(calls, (call) => (...args) => {
    if (killed.aborted) throw failure("EIO", "the process has crashed");
    return call(...args);
  }),
  close: () => {},
});
