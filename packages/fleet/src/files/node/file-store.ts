/** The folder of a node with published and fetched files. Deletes files when they exceed their limit. */

import { tmpdir } from "node:os";
import { join } from "node:path";
import { NodeError, systemCode } from "@hearsay/node/api/errors";
import { type Disk, type DiskFile, exact } from "@hearsay/node/disk/disk";
import { fileCode } from "@hearsay/node/disk/file-problem";
import { type FolderLock, lockName } from "@hearsay/node/disk/folder-lock";
import { SerialQueue } from "@hearsay/node/time/serial-queue";
import { chunkBytesFor, chunkLength, type Manifest, maxFileBytes } from "../protocol/manifest.ts";
import { leafHash, merkleRoot } from "../protocol/merkle.ts";
import { sha256 } from "./hash.ts";
import { isScratch, scratchFile } from "./leftovers.ts";
import { readAll } from "./shared-reader.ts";
import { idOf, StoredFile } from "./stored-file.ts";
import { changedError, requireUnchanged } from "./true-content.ts";

/** The content of a file to publish, as far as it does not depend on the publisher. */
export type Content = Pick<Manifest, "size" | "chunkBytes" | "root">;

/** Whether a roll-out needs the file with this name and version. */
type IsNeeded = (name: string, version: string) => boolean;

/** Inherited copies, and files that a roll-out needs, are evicted only for a file of a roll-out. */
const Worth = { cached: 0, inherited: 1, needed: 2 } as const;

export class FileStore {
  readonly folder: string;
  /** The published files. An inherited copy is kept while its content is among them. */
  listed: () => readonly Manifest[] = () => [];
  onInheritedEvicted: (manifest: Manifest) => void = () => {};
  readonly #isTemporary: boolean;
  readonly #maxBytes: number;
  readonly #isNeeded: IsNeeded;
  readonly #lock: Pick<FolderLock, "release">;
  readonly #disk: Disk;
  readonly #files = new Map<string, StoredFile>();
  /** Files that are being created, by their id. */
  readonly #creating = new Map<string, Promise<StoredFile>>();
  /** Files that are being deleted, by their id. A new one with the same id must wait. */
  readonly #removing = new Map<string, Promise<void>>();
  /** Space of files that are about to be created: bytes. */
  #reserved = 0;
  /** The calls that make space run one after the other, so that each one knows what the others have reserved. */
  readonly #makingSpace = new SerialQueue();

  private constructor(
    folder: string,
    lock: Pick<FolderLock, "release">,
    isTemporary: boolean,
    maxBytes: number,
    isNeeded: IsNeeded,
    disk: Disk,
  ) {
    this.#disk = disk;
    this.folder = folder;
    this.#lock = lock;
    this.#isTemporary = isTemporary;
    this.#maxBytes = maxBytes;
    this.#isNeeded = isNeeded;
  }

  /**
   * Creates the folder if it is missing, and reads the files of earlier runs.
   * @param folder undefined: a temporary one
   * @throws NodeError FILE_STORAGE
   */
  static async open(folder: string | undefined, maxBytes: number, isNeeded: IsNeeded, disk: Disk): Promise<FileStore> {
    try {
      if (folder !== undefined) await disk.makeFolder(folder);
      const path = folder ?? (await disk.temporaryFolder());
      const lock = await disk.lock(path);
      if (lock === undefined)
        throw new NodeError("FILE_STORAGE", `${path} is in use by another node; give each node its own folder`);
      const store = new FileStore(path, lock, folder === undefined, maxBytes, isNeeded, disk);
      await store.#load().catch(async (error: unknown) => {
        await lock.release();
        throw error;
      });
      return store;
    } catch (error) {
      throw storageError(folder ?? tmpdir(), error);
    }
  }

  files(): readonly StoredFile[] {
    return [...this.#files.values()];
  }

  find(manifest: Manifest): StoredFile | undefined {
    return this.#files.get(idOf(manifest));
  }

  /** A file with this content. A complete one is preferred, and among these one that is not evicted. */
  withRoot(root: Uint8Array): StoredFile | undefined {
    const same = this.files().filter(({ manifest }) => Buffer.compare(manifest.root, root) === 0);
    const complete = same.filter(({ isComplete }) => isComplete);
    return complete.find(({ isKept }) => isKept) ?? complete[0] ?? same[0];
  }

  /** Begins a download. Throws the system's error, or FILE_STORAGE if the file is too large for the folder. */
  create(manifest: Manifest, pinned: boolean, wallMs: number): Promise<StoredFile> {
    const id = idOf(manifest);
    let file = this.#creating.get(id);
    if (file === undefined) {
      const add = async () => {
        await this.#removing.get(id);
        const created = await StoredFile.create(this.folder, manifest, pinned, wallMs, this.#disk);
        this.#files.set(id, created);
        return created;
      };
      file = this.#withSpace(manifest.size, manifest, add).finally(() => this.#creating.delete(id));
      this.#creating.set(id, file);
    }
    return file;
  }

  /**
   * Continues a download that was stopped.
   * @throws NodeError FILE_STORAGE
   */
  async resume(file: StoredFile): Promise<void> {
    if (file.isComplete || file.wanted) return;
    await this.#withSpace(file.manifest.size - file.bytes, file.manifest, async () => {});
    await file.set({ wanted: true });
  }

  /** Makes space for a file, and reserves it until `add` has added the file. */
  async #withSpace<T>(bytes: number, manifest: Manifest | undefined, add: () => Promise<T>): Promise<T> {
    await this.#makingSpace.run(async () => {
      await this.#makeSpace(bytes, bytes, manifest);
      this.#reserved += bytes;
    });
    try {
      return await add();
    } finally {
      this.#reserved -= bytes;
    }
  }

  /**
   * Copies a file into the folder, and calls `sign` for its manifest.
   * @throws NodeError FILE_STORAGE, and the errors of `sign`
   */
  async import(
    path: string,
    sign: (content: Content) => Promise<Manifest>,
    signal: AbortSignal | undefined,
    wallMs: number,
  ): Promise<StoredFile> {
    const copy = await scratchFile(this.folder, this.#disk);
    try {
      const source = await this.#disk.open(path, "r").catch((error: unknown) => {
        throw new NodeError("FILE_STORAGE", `${path} cannot be read (${fileCode(error)})`, { cause: error });
      });
      try {
        const stats = await source.stat(exact);
        const size = Number(stats.size);
        if (!stats.isFile()) throw new NodeError("FILE_STORAGE", `${path} is not a regular file`);
        if (size > maxFileBytes) throw new NodeError("FILE_STORAGE", `${path} exceeds the file size limit of 64 GiB`);
        return await this.#withSpace(size, undefined, async () => {
          const target = await this.#disk.open(copy.path, "wx", 0o600);
          const { content, hashes } = await copyFile(source, target, size, path, signal);
          requireUnchanged(path, stats, await source.stat(exact));
          return await this.#adopt(await sign(content), hashes, copy.path, wallMs);
        });
      } finally {
        await source.close();
      }
    } catch (error) {
      throw storageError(this.folder, error);
    } finally {
      await copy.remove();
    }
  }

  /** Adds a copy with its manifest. It takes the place of an unfinished or damaged copy. */
  async #adopt(manifest: Manifest, hashes: Uint8Array, copy: string, wallMs: number): Promise<StoredFile> {
    await this.#creating.get(idOf(manifest))?.catch(() => {});
    await this.find(manifest)?.check();
    const known = this.find(manifest);
    if (known) {
      await known.set({ pinned: true, manifest });
      if (!known.isComplete) await known.fill(hashes, copy);
      return known;
    }
    await this.#removing.get(idOf(manifest));
    const file = await StoredFile.create(this.folder, manifest, true, wallMs, this.#disk);
    await file.fill(hashes, copy);
    this.#files.set(file.id, file);
    return file;
  }

  async remove(file: StoredFile): Promise<void> {
    if (this.#files.get(file.id) === file) this.#files.delete(file.id);
    const removed = file.remove();
    const done = removed.catch(() => {}).then(() => void this.#removing.delete(file.id));
    this.#removing.set(file.id, done);
    await removed;
  }

  /**
   * Makes space on a full disk for a part of a file that is being fetched.
   * @throws NodeError FILE_STORAGE
   */
  makeSpace(bytes: number): Promise<void> {
    return this.#makeSpace(bytes, 0, undefined);
  }

  /** Whether these bytes fit without any eviction, also after the running downloads have ended. */
  async hasFreeSpace(bytes: number): Promise<boolean> {
    const free = await this.#disk.freeBytes(this.folder);
    const files = this.files();
    const unwritten = files.reduce((total, file) => total + spaceOf(file) - file.bytes, 0);
    return bytes + this.#reserved <= Math.min(free - unwritten, this.#maxBytes - sum(files));
  }

  /** Whether these bytes of a file fit without the eviction of a file that a roll-out needs. */
  async hasSpareSpace(bytes: number, wanted: Manifest): Promise<boolean> {
    const free = await this.#disk.freeBytes(this.folder);
    const spare = this.#evictableFor(wanted).flatMap(({ file, worth }) => (worth === Worth.needed ? [] : file));
    return bytes <= sum(spare) + Math.min(free, this.#maxBytes - sum(this.files()) - this.#reserved);
  }

  /** Whether the inherited copies would take at most half of `maxBytes` with a further one of this size. */
  mayInherit(size: number): boolean {
    return sum(this.#inherited()) + size <= this.#maxBytes / 2;
  }

  /** The inherited copies of published files. A pinned copy is kept anyway, and does not count. */
  #inherited(): StoredFile[] {
    const marked = this.files().filter(({ inherited, pinned }) => inherited && !pinned);
    if (marked.length === 0) return marked;
    const rootOf = ({ root }: Manifest) => Buffer.from(root).toString("hex");
    const roots = new Set(this.listed().map(rootOf));
    return marked.filter(({ manifest }) => roots.has(rootOf(manifest)));
  }

  /** The files that may be deleted for this one, in that order: by their worth, and then the least recently used first. */
  #evictableFor(wanted: Manifest | undefined): { file: StoredFile; worth: number }[] {
    const isNeeded = ({ name, version }: Manifest) => this.#isNeeded(name, version);
    const mayTakeAll = wanted !== undefined && isNeeded(wanted);
    const inherited = new Set(this.#inherited());
    const worthOf = (file: StoredFile) => {
      if (isNeeded(file.manifest)) return Worth.needed;
      return inherited.has(file) ? Worth.inherited : Worth.cached;
    };
    return this.files()
      .filter((file) => isEvictable(file) && !(wanted && file === this.find(wanted)))
      .map((file) => ({ file, worth: worthOf(file) }))
      .filter(({ worth }) => worth === Worth.cached || mayTakeAll)
      .sort((a, b) => a.worth - b.worth || a.file.usedAt - b.file.usedAt);
  }

  /**
   * Deletes files until the disk has `free` bytes and `maxBytes` allows `added` further ones.
   * @param wanted the file that needs the space
   * @throws NodeError FILE_STORAGE if that would not be enough; no file is deleted then
   */
  async #makeSpace(free: number, added: number, wanted: Manifest | undefined): Promise<void> {
    const evictable = this.#evictableFor(wanted);
    const kept = new Set(this.files().filter(({ isKept }) => isKept));
    const beyondLimit = () => sum(this.files()) + this.#reserved + added - this.#maxBytes;
    const missing = async () => Math.max(beyondLimit(), free - (await this.#disk.freeBytes(this.folder)));
    if ((await missing()) > sum(evictable.map(({ file }) => file))) {
      const reason = beyondLimit() > 0 ? `files.maxBytes is ${this.#maxBytes}` : "the disk is full";
      throw new NodeError(
        "FILE_STORAGE",
        `${this.folder} does not have room for ${free} bytes: ${reason}; remove unneeded files`,
      );
    }
    for (const { file, worth } of evictable) {
      if ((await missing()) <= 0) return;
      // Pinned, inherited or fetched while others were deleted.
      if (!isEvictable(file) || (file.isKept && !kept.has(file))) continue;
      if (file.inherited && worth !== Worth.cached) this.onInheritedEvicted(file.manifest);
      await this.remove(file);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.files().map((file) => file.close()));
    if (!this.#isTemporary) return this.#lock.release();
    // A cleaner of temporary files may have been faster, and no error of the disk keeps a node from closing.
    const remove = (path: string) => this.#disk.rm(path, { recursive: true, force: true }).catch(() => {});
    const names = await this.#disk.readdir(this.folder).catch(() => []);
    // The lock goes last: if the process ends meanwhile, the next one deletes the rest.
    await Promise.all(names.filter((name) => name !== lockName).map((name) => remove(join(this.folder, name))));
    await this.#lock.release();
    await remove(this.folder);
  }

  async #load(): Promise<void> {
    const names = await this.#disk.readdir(this.folder);
    // Copies that a crash has interrupted.
    for (const name of names) if (isScratch(name)) await this.#disk.rm(join(this.folder, name), { force: true });
    for (const name of names) {
      const id = /^([0-9a-f]{40})\.json$/.exec(name)?.[1];
      const file = id === undefined ? undefined : await StoredFile.read(this.folder, id, this.#disk);
      if (file) this.#files.set(file.id, file);
    }
  }
}

/** Pinned files, files that are being checked for a caller, and downloads that run or will continue, are kept. */
function isEvictable({ pinned, isChecking, isComplete, wanted }: StoredFile): boolean {
  return !pinned && !isChecking && (isComplete || !wanted);
}

/** The space that a file takes, or will take when its download has ended: bytes. */
function spaceOf(file: StoredFile): number {
  return file.wanted ? file.manifest.size : file.bytes;
}

const sum = (files: readonly StoredFile[]): number => files.reduce((total, file) => total + spaceOf(file), 0);

/** Copies a file, computes its hashes, and closes `target`. Fails if the file becomes shorter meanwhile. */
async function copyFile(
  source: DiskFile,
  target: DiskFile,
  size: number,
  path: string,
  signal: AbortSignal | undefined,
) {
  const chunkBytes = chunkBytesFor(size);
  const hashes: Uint8Array[] = [];
  try {
    for (let at = 0; at < size || hashes.length === 0; at += chunkBytes) {
      signal?.throwIfAborted();
      const chunk = Buffer.allocUnsafe(chunkLength({ size, chunkBytes }, hashes.length));
      if (!(await readAll(source, chunk, at))) throw changedError(path);
      hashes.push(leafHash(chunk, sha256));
      await target.writeFile(chunk);
    }
    await target.sync();
  } finally {
    await target.close();
  }
  const all = new Uint8Array(Buffer.concat(hashes));
  return { content: { size, chunkBytes, root: merkleRoot(all, sha256) }, hashes: all };
}

/** Converts an error of the system. */
export function storageError(folder: string, error: unknown): unknown {
  const code = systemCode(error);
  if (code === undefined || error instanceof NodeError) return error;
  const isFull = code === "ENOSPC" || code === "EDQUOT";
  const problem = isFull ? "the disk is full; free some space" : `cannot be read or written (${fileCode(error)})`;
  return new NodeError("FILE_STORAGE", `${folder}: ${problem}`, { cause: error });
}
