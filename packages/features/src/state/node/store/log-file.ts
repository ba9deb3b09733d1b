/**
 * A file of lines that grows at its end: the part that the key log and the counter log have in common. Its asynchronous methods must not
 * overlap, and throw the system's errors.
 */

import { constants } from "node:fs";
import { systemCode } from "@hearsay/node/api/errors";
import { type Disk, type DiskFile, exact, type FileStats } from "@hearsay/node/disk/disk";
import { ThreadEnded } from "@hearsay/node/disk/disk-thread";
import { replaceFile, temporarySuffix } from "@hearsay/node/disk/replace-file";

const LINE_FEED = Buffer.from("\n");

export class LogFile {
  readonly path: string;
  /** Size of the file without the remains of a failed write: bytes. 0 until the file is opened. */
  bytes = 0;
  readonly #disk: Disk;
  /** Opened for appending, so that the write position does not depend on other processes. */
  #file: DiskFile | undefined;
  /** Resolves when the earlier handles of the file are closed. */
  #earlierClosed: Promise<unknown> | undefined;
  /** The file that has the lines. Undefined until the file is opened. */
  #inode: Pick<FileStats, "dev" | "ino"> | undefined;
  /** Whether the file ends with an incomplete line, which would spoil the next one. */
  #isTorn = false;
  #isSynced = true;
  #isReplacing = false;

  constructor(path: string, disk: Disk) {
    this.path = path;
    this.#disk = disk;
  }

  /** Resolves when the lines survive the end of this process. */
  async append(lines: Buffer): Promise<void> {
    const file = this.#usableFile() ?? (await this.#open());
    const data = this.#afterLastLine(lines);
    try {
      // Not `writeFile`, whose several system calls could have the lines of `appendAtExit` between them.
      for (let at = 0; at < data.length; ) at += (await file.write(data, at, data.length - at, null)).bytesWritten;
    } catch (error) {
      await this.#cutBack();
      if (error instanceof ThreadEnded) return this.append(lines);
      throw error;
    }
    this.bytes += data.length;
    this.#isTorn = false;
    this.#isSynced = false;
  }

  /**
   * Appends synchronously, while the process exits. A system call of another method may still be under way. So the caller includes the lines
   * of an unfinished `append`, which the file may then have twice.
   */
  appendAtExit(lines: Buffer): void {
    const data = this.#afterLastLine(lines);
    // The temporary file comes first, because it can get the log's name at any moment.
    if (this.#isReplacing) this.#appendToTemporaryFile(data);
    this.#appendSync(this.path, "a", data);
  }

  /** Replaces the content atomically. Resolves when the new content survives a power cut. */
  async replace(lines: readonly Buffer[]): Promise<void> {
    // Closed first, because Windows does not replace an open file.
    await this.close();
    this.#isReplacing = true;
    try {
      await replaceFile(this.path, lines, { disk: this.#disk });
    } finally {
      this.#isReplacing = false;
    }
    this.#inode = undefined;
    this.#isSynced = true;
    await this.#open();
  }

  /** Resolves when the lines survive a power cut. */
  async sync(): Promise<void> {
    if (this.#isSynced) return;
    await (this.#usableFile() ?? (await this.#open())).sync();
    this.#isSynced = true;
  }

  /** What another process has done to the file, for the end of a log line. Undefined: the file has all lines. */
  async problem(): Promise<string | undefined> {
    if (this.#inode === undefined) return undefined;
    const named = await this.#disk.stat(this.path).catch((error: unknown) => {
      if (systemCode(error) !== "ENOENT") throw error;
    });
    if (!named) return "was removed while in use";
    if (!this.#isOwn(named)) return "was replaced while in use";
    return Number(named.size) === this.bytes ? undefined : "was changed by another process while in use";
  }

  /** The next write opens the file that has the path then. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await Promise.all([file?.close(), this.#earlierClosed]);
  }

  /** Undefined if the file has to be opened. No write waits for the close of an earlier handle, because a full thread pool delays that call. */
  #usableFile(): DiskFile | undefined {
    if (this.#file?.shouldReopen?.()) this.#earlierClosed = this.close().catch(() => {});
    return this.#file;
  }

  async #open(): Promise<DiskFile> {
    const file = await this.#disk.open(this.path, "a+", 0o600);
    try {
      if (this.#inode === undefined) await this.#adopt(file);
    } catch (error) {
      await file.close();
      throw error;
    }
    this.#file = file;
    return file;
  }

  /** Continues the content that the file has, which can be the log of an earlier run. */
  async #adopt(file: DiskFile): Promise<void> {
    const stats = await file.stat(exact);
    const last = Buffer.from(LINE_FEED);
    if (stats.size > 0) await file.read(last, 0, 1, Number(stats.size) - 1);
    this.#inode = stats;
    this.bytes = Number(stats.size);
    this.#isTorn = !last.equals(LINE_FEED);
  }

  #isOwn({ dev, ino }: FileStats): boolean {
    return dev === this.#inode?.dev && ino === this.#inode.ino;
  }

  #afterLastLine(lines: Buffer): Buffer {
    return this.#isTorn ? Buffer.concat([LINE_FEED, lines]) : lines;
  }

  /** Removes the remains of a failed write. */
  async #cutBack(): Promise<void> {
    try {
      const named = await this.#disk.stat(this.path);
      if (this.#isOwn(named) && named.size > this.bytes) await this.#disk.truncate(this.path, this.bytes);
    } catch {
      this.#isTorn = true;
    }
  }

  #appendToTemporaryFile(data: Buffer): void {
    try {
      this.#appendSync(this.path + temporarySuffix, constants.O_WRONLY | constants.O_APPEND, data);
    } catch (error) {
      if (systemCode(error) !== "ENOENT") throw error;
    }
  }

  #appendSync(path: string, flags: string | number, data: Buffer): void {
    const file = this.#disk.sync.open(path, flags, 0o600);
    try {
      file.writeFile(data);
    } finally {
      file.close();
    }
  }
}
