/**
 * One file in the folder of a node. Its parts have names made of a hash, never of a text from the network:
 *
 *     ID.json     manifest, whether it is pinned or inherited, whether it is being fetched
 *     ID.hashes   hashes of all chunks
 *     ID.part     content of an unfinished file; chunks are written at their places
 *     ID.have     numbers of the chunks in ID.part, in order of arrival, u32 each
 *     ID.data     content of a finished file
 *
 * A number is appended after its chunk was written. After a crash each listed chunk is checked again, and only these.
 */

import { constants } from "node:fs";
import { join } from "node:path";
import { systemCode } from "@hearsay/node/api/errors";
import type { Disk, DiskFile } from "@hearsay/node/disk/disk";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { addChunk, allChunks, chunkSetBytes, countChunks, hasChunk } from "../protocol/chunk-set.ts";
import { chunkCount, chunkLength, decodeManifest, encodeManifest, type Manifest } from "../protocol/manifest.ts";
import { hashBytes, leafHash, merkleRoot } from "../protocol/merkle.ts";
import { sha256 } from "./hash.ts";
import { readSavedJson } from "./saved-json.ts";
import { SharedReader } from "./shared-reader.ts";

/** Chunks that a check reads at the same time, so that the disk works while one is hashed. libuv's pool has four threads by default. */
const checkedAtOnce = 4;
/** A download syncs in the background after this number of chunks, so that little is left to sync at its end. */
const chunksPerSync = 64;

/** The name of a file in the folder: the same content may have several names and versions. */
export function idOf({ name, version, root }: Pick<Manifest, "name" | "version" | "root">): string {
  return Buffer.from(sha256(root, Buffer.from(`${name}\0${version}`))).toString("hex", 0, 20);
}

export class StoredFile {
  readonly id: string;
  /** The latest known publication of this version and content. */
  manifest: Manifest;
  readonly chunks: number;
  /** The chunks that are on the disk. */
  readonly have: Uint8Array;
  hashes: Uint8Array | undefined;
  /** Wall-clock ms. */
  usedAt = 0;
  pinned = false;
  /** Whether a member that has left relies on this copy. */
  inherited = false;
  /** Whether the download continues after a restart. */
  wanted = true;
  isComplete = false;
  #isClosed = false;
  #isRemoved = false;
  /** The last replacement of one of the small files. */
  #replacing: Promise<unknown> = Promise.resolve();
  #checking: Promise<boolean> | undefined;
  readonly #disk: Disk;
  readonly #base: string;
  readonly #handles = new Map<string, Promise<DiskFile>>();
  /** Number of chunks in the list. */
  #listed = 0;
  #reading: SharedReader | undefined;
  /** The sync in the background. One that has failed stays here until `finish` reports it: the system reports an error only once. */
  #syncing: Promise<void> | undefined;

  private constructor(folder: string, manifest: Manifest, disk: Disk) {
    this.#disk = disk;
    this.id = idOf(manifest);
    this.manifest = manifest;
    this.#base = join(folder, this.id);
    this.chunks = chunkCount(manifest);
    this.have = new Uint8Array(chunkSetBytes(this.chunks));
  }

  /** Begins a file of which nothing is stored. */
  static async create(
    folder: string,
    manifest: Manifest,
    pinned: boolean,
    usedAt: number,
    disk: Disk,
  ): Promise<StoredFile> {
    const file = new StoredFile(folder, manifest, disk);
    file.pinned = pinned;
    file.usedAt = usedAt;
    await file.#save();
    return file;
  }

  /** Reads a file of an earlier run. Undefined if it is damaged. */
  static async read(folder: string, id: string, disk: Disk): Promise<StoredFile | undefined> {
    const record = Object(await readSavedJson(join(folder, `${id}.json`), disk));
    if (typeof record.manifest !== "string") return undefined;
    const manifest = decodeManifest(Buffer.from(record.manifest, "base64"));
    if (manifest === undefined || idOf(manifest) !== id) return undefined;
    const file = new StoredFile(folder, manifest, disk);
    file.pinned = record.pinned === true;
    file.inherited = record.inherited === true;
    file.wanted = record.wanted === true;
    await file.#restore();
    return file;
  }

  get isKept(): boolean {
    return this.pinned || this.inherited;
  }

  get isChecking(): boolean {
    return this.#checking !== undefined;
  }

  get path(): string {
    return `${this.#base}.${this.isComplete ? "data" : "part"}`;
  }

  /** Bytes that this node has. */
  get bytes(): number {
    if (this.isComplete) return this.manifest.size;
    const last = this.chunks - 1;
    const missing = hasChunk(this.have, last) ? this.manifest.chunkBytes - chunkLength(this.manifest, last) : 0;
    return countChunks(this.have) * this.manifest.chunkBytes - missing;
  }

  async set(change: Partial<Pick<StoredFile, "pinned" | "inherited" | "wanted" | "manifest">>): Promise<void> {
    const before = this.#record();
    Object.assign(this, change);
    if (this.#record() !== before) await this.#save();
  }

  /** Returns false if these are not the hashes of the file. */
  async setHashes(hashes: Uint8Array): Promise<boolean> {
    if (!this.#areHashes(hashes)) return false;
    await this.#inTurn(async () => {
      if (this.hashes) return;
      const copy = hashes.slice();
      await replaceFile(`${this.#base}.hashes`, [copy], { disk: this.#disk });
      this.hashes = copy;
    });
    return true;
  }

  /** Whether this is the content of the chunk. */
  isChunk(chunk: number, data: Uint8Array): boolean {
    if (this.hashes === undefined || data.length !== chunkLength(this.manifest, chunk)) return false;
    const wanted = this.hashes.subarray(chunk * hashBytes, (chunk + 1) * hashBytes);
    return Buffer.compare(leafHash(data, sha256), wanted) === 0;
  }

  /**
   * Stores a chunk that was checked. The caller adds it to `have`.
   * @throws the system's error
   */
  async write(chunk: number, data: Uint8Array): Promise<void> {
    if (this.#isClosed || this.isComplete) throw new Error(`${this.path} is closed`);
    const [content, list] = await Promise.all([this.#open("part"), this.#open("have")]);
    await writeAll(content, data, chunk * this.manifest.chunkBytes);
    const number = Buffer.alloc(4);
    number.writeUInt32BE(chunk);
    const position = 4 * this.#listed++;
    await writeAll(list, number, position);
    if (position % (4 * chunksPerSync) > 0 || position === 0 || this.#syncing || this.#isClosed) return;
    this.#syncing = content.sync().then(() => (this.#syncing = undefined));
    this.#syncing.catch(() => {});
  }

  /** Lets the following reads share a handle, until the returned function is called. */
  keepOpen(): () => Promise<void> {
    return this.#reader().hold();
  }

  /**
   * Reads and checks a chunk. Undefined if it is damaged, or the file was deleted.
   * @param buffer receives the chunk. Default: a new one
   * @throws the system's error if it cannot be read now: too many files are open, for example
   */
  async chunk(chunk: number, buffer?: Uint8Array): Promise<Uint8Array | undefined> {
    const length = chunkLength(this.manifest, chunk);
    const data = buffer?.subarray(0, length) ?? Buffer.allocUnsafe(length);
    // The second attempt is for a file that was finished, and so renamed, during the first one.
    for (let attempt = 0; attempt < 2; attempt++) {
      const read = this.#reader().read(data, chunk * this.manifest.chunkBytes);
      const isRead = await read.catch((error: unknown) => {
        if (systemCode(error) !== "ENOENT") throw error;
      });
      if (isRead && this.isChunk(chunk, data)) return data;
    }
    return undefined;
  }

  /** @throws the system's error; the file is then unfinished as before */
  async finish(): Promise<void> {
    await this.#syncing?.finally(() => (this.#syncing = undefined));
    await (await this.#open("part")).sync();
    await this.#closeHandles();
    await this.#disk.rename(`${this.#base}.part`, `${this.#base}.data`);
    this.isComplete = true;
    await this.#disk.rm(`${this.#base}.have`, { force: true });
    // This syncs the folder, and with it the new name.
    await this.#save();
  }

  /**
   * Finishes the file with its whole content.
   * @param content path of the content, which is moved
   */
  async fill(hashes: Uint8Array, content: string): Promise<void> {
    await this.setHashes(hashes);
    await this.#disk.rename(content, `${this.#base}.data`);
    this.isComplete = true;
    this.have.set(allChunks(this.chunks));
    await this.#closeHandles();
    for (const part of ["part", "have"]) await this.#disk.rm(`${this.#base}.${part}`, { force: true });
    // This syncs the folder, and with it the new name.
    await this.#save();
  }

  /**
   * Reads the whole file, and resolves to whether it is finished and has the published content. A damaged file becomes unfinished and
   * keeps its sound chunks: it may be the only copy.
   * @throws the system's error
   */
  check(): Promise<boolean> {
    if (!this.isComplete) return Promise.resolve(false);
    this.#checking ??= this.#check().finally(() => {
      this.#checking = undefined;
    });
    return this.#checking;
  }

  async #check(): Promise<boolean> {
    const sound: number[] = [];
    // An open handle may belong to a file that was replaced or deleted.
    this.#reading = undefined;
    let next = 0;
    const checkSome = async () => {
      const buffer = Buffer.allocUnsafe(chunkLength(this.manifest, 0));
      while (next < this.chunks && !this.#isClosed) {
        const chunk = next++;
        const data = await this.chunk(chunk, buffer).catch((error: unknown) => {
          if (systemCode(error) === "EIO") return;
          next = this.chunks;
          throw error;
        });
        if (data) sound.push(chunk);
      }
    };
    const release = this.keepOpen();
    await Promise.all(Array.from({ length: Math.min(checkedAtOnce, this.chunks) }, checkSome)).finally(release);
    const size = (await this.#disk.stat(this.path).catch(() => undefined))?.size;
    if (sound.length === this.chunks && Number(size) === this.manifest.size) return true;
    if (!this.#isClosed) await this.#inTurn(() => this.#reopen(sound));
    return this.isComplete && !this.#isClosed;
  }

  /** Makes a damaged file an unfinished one with these chunks. A file whose only damage is appended bytes stays finished. */
  async #reopen(sound: number[]): Promise<void> {
    const stats = await this.#disk.lstat(this.path).catch(() => undefined);
    // A program may have linked the file to another place, which a repair must not change.
    const isOwn = stats?.isFile() === true && stats.nlink === 1n;
    const kept = isOwn ? sound : [];
    if (isOwn) {
      await this.#disk.chmod(this.path, 0o600);
      if (stats.size > this.manifest.size) await this.#disk.truncate(this.path, this.manifest.size);
      if (kept.length === this.chunks) return;
    }
    const list = Buffer.alloc(4 * kept.length);
    for (const [i, chunk] of kept.entries()) list.writeUInt32BE(chunk, 4 * i);
    await replaceFile(`${this.#base}.have`, [list], { disk: this.#disk });
    await (isOwn ? this.#disk.rename(this.path, `${this.#base}.part`) : this.#disk.rm(this.path, { force: true }));
    this.isComplete = false;
    this.#reading = undefined;
    this.#listed = kept.length;
    this.have.fill(0);
    for (const chunk of kept) addChunk(this.have, chunk);
  }

  async use(wallMs: number): Promise<void> {
    this.usedAt = wallMs;
    if (this.isComplete) await this.#disk.touch(this.path, wallMs).catch(() => {});
  }

  /** Closes the file for good: a chunk that arrives later is not written. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#closeHandles();
    await this.#replacing;
  }

  async #closeHandles(): Promise<void> {
    const handles = [...this.#handles.values()];
    this.#handles.clear();
    this.#reading = undefined;
    for (const handle of handles) await handle.then((one) => one.close()).catch(() => {});
  }

  async remove(): Promise<void> {
    this.#isRemoved = true;
    await this.close();
    for (const part of ["json", "part", "data", "have", "hashes"])
      await this.#disk.rm(`${this.#base}.${part}`, { force: true });
  }

  async #restore(): Promise<void> {
    const hashes = await this.#disk.readFile(`${this.#base}.hashes`).catch(() => undefined);
    if (hashes && this.#areHashes(hashes)) this.hashes = hashes;
    const data = await this.#disk.stat(`${this.#base}.data`).catch(() => undefined);
    if (this.hashes && data?.size === BigInt(this.manifest.size)) {
      this.isComplete = true;
      this.usedAt = Number(data.mtimeMs);
      this.have.set(allChunks(this.chunks));
      return;
    }
    this.usedAt = Number((await this.#disk.stat(this.path).catch(() => undefined))?.mtimeMs ?? 0);
    const listed = await this.#disk.readFile(`${this.#base}.have`).catch(() => Buffer.alloc(0));
    this.#listed = Math.ceil(listed.length / 4);
    for (let at = 0; at + 4 <= listed.length; at += 4) {
      const chunk = listed.readUInt32BE(at);
      if (chunk >= this.chunks || hasChunk(this.have, chunk)) continue;
      if (await this.chunk(chunk).catch(() => undefined)) addChunk(this.have, chunk);
    }
  }

  #areHashes(hashes: Uint8Array): boolean {
    if (hashes.length !== this.chunks * hashBytes) return false;
    return Buffer.compare(merkleRoot(hashes, sha256), this.manifest.root) === 0;
  }

  #reader(): SharedReader {
    if (this.#reading?.path !== this.path) this.#reading = new SharedReader(this.path, this.#disk);
    return this.#reading;
  }

  /** A part of the unfinished file, for writing. Unlike the flag `w`, keeps the content of the file; unlike `r+`, creates it. */
  #open(part: "part" | "have"): Promise<DiskFile> {
    let handle = this.#handles.get(part);
    if (handle === undefined) {
      handle = this.#disk.open(`${this.#base}.${part}`, constants.O_WRONLY | constants.O_CREAT, 0o600);
      this.#handles.set(part, handle);
      handle.catch(() => this.#handles.delete(part));
    }
    return handle;
  }

  #record(): string {
    const { manifest, pinned, inherited, wanted } = this;
    const text = Buffer.from(encodeManifest(manifest)).toString("base64");
    return JSON.stringify({ manifest: text, pinned, wanted, ...(inherited && { inherited }) });
  }

  #save(): Promise<void> {
    return this.#inTurn(() => replaceFile(`${this.#base}.json`, [`${this.#record()}\n`], { disk: this.#disk }));
  }

  /** Replaces files one after the other: two replacements of one file at the same time would fail. */
  async #inTurn(replace: () => Promise<unknown>): Promise<void> {
    const turn = this.#replacing.then(() => (this.#isRemoved ? undefined : replace()));
    this.#replacing = turn.catch(() => {});
    await turn;
  }
}

async function writeAll(file: DiskFile, data: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < data.length; ) {
    const { bytesWritten } = await file.write(data, at, data.length - at, position + at);
    at += bytesWritten;
  }
}
