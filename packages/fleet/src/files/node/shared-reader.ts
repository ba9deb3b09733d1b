/** Reads a file through one handle for as long as reads or their holders overlap. Opening and closing cost more than reading a chunk. */

import type { Disk, DiskFile } from "@hearsay/node/disk/disk";

export class SharedReader {
  readonly path: string;
  readonly #disk: Disk;
  #file: Promise<DiskFile> | undefined;
  #holders = 0;

  constructor(path: string, disk: Disk) {
    this.path = path;
    this.#disk = disk;
  }

  /** Keeps the handle open until the returned function is called. That function never rejects. */
  hold(): () => Promise<void> {
    this.#holders++;
    return async () => {
      if (--this.#holders > 0) return;
      const file = this.#file;
      this.#file = undefined;
      await file?.then((one) => one.close()).catch(() => {});
    };
  }

  async read(buffer: Uint8Array, position: number): Promise<boolean> {
    const release = this.hold();
    try {
      this.#file ??= this.#disk.open(this.path, "r").catch((error: unknown) => {
        this.#file = undefined;
        throw error;
      });
      return await readAll(await this.#file, buffer, position);
    } finally {
      await release();
    }
  }
}

/** Fills the buffer. False if the file ends before. */
export async function readAll(file: DiskFile, buffer: Uint8Array, position: number): Promise<boolean> {
  for (let at = 0; at < buffer.length; ) {
    const { bytesRead } = await file.read(buffer, at, buffer.length - at, position + at);
    if (bytesRead === 0) return false;
    at += bytesRead;
  }
  return true;
}
