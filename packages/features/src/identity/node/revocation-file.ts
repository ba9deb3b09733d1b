/**
 * File with the revocations that a node has learnt, so that a pool whose members all stop at once still refuses the revoked keys.
 * It has the form in which `hearsay identity revoke` prints them, as a JSON array. The signatures are checked when they are used.
 */

import type { Logger } from "@hearsay/node/api/api";
import { systemCode } from "@hearsay/node/api/errors";
import type { Disk } from "@hearsay/node/disk/disk";
import { fileCode } from "@hearsay/node/disk/file-problem";
import { JsonFile } from "@hearsay/node/disk/json-file";
import { replaceFile } from "@hearsay/node/disk/replace-file";
import { revocationBytesOf, revocationText } from "./authority.ts";

export class RevocationFile {
  /** The revocations of earlier runs. */
  readonly saved: readonly Uint8Array[];
  readonly #path: string;
  readonly #disk: Disk;
  readonly #logger: Logger | undefined;
  #running: Promise<void> = Promise.resolve();
  #next: Promise<void> | undefined;

  private constructor(path: string, saved: readonly Uint8Array[], logger: Logger | undefined, disk: Disk) {
    this.#disk = disk;
    this.#path = path;
    this.saved = saved;
    this.#logger = logger;
  }

  /** Reads the file if it exists. A file that cannot be read is reported, and replaced by the next revocation. */
  static async open(path: string, logger: Logger | undefined, disk: Disk): Promise<RevocationFile> {
    let texts: unknown = [];
    try {
      texts = JsonFile.parse(await disk.readFile(path), path).value;
      if (!Array.isArray(texts)) throw new Error("expected an array");
    } catch (error) {
      const reason = systemCode(error) === undefined ? (error as Error).message : fileCode(error);
      if (reason !== "ENOENT")
        logger?.warn(
          { path, err: error },
          `${path} cannot be read (${reason}); this node will fetch the revoked keys from other members`,
        );
    }
    const saved = Array.isArray(texts) ? texts.flatMap((text) => revocationBytesOf(text) ?? []) : [];
    return new RevocationFile(path, saved, logger, disk);
  }

  /**
   * Writes the file. Resolves when the present revocations are saved, or when that has failed and was reported: other members
   * have them, too.
   */
  save(read: () => readonly Uint8Array[]): Promise<void> {
    // A write that has not begun yet includes this change.
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      this.#running = this.#write(read());
      return this.#running;
    });
    return this.#next;
  }

  /** Waits for the last write. */
  async close(): Promise<void> {
    await this.#next;
    await this.#running;
  }

  async #write(revocations: readonly Uint8Array[]): Promise<void> {
    try {
      await replaceFile(this.#path, [`${JSON.stringify(revocations.map(revocationText), undefined, 2)}\n`], {
        disk: this.#disk,
      });
    } catch (error) {
      const reason = fileCode(error);
      this.#logger?.warn(
        { path: this.#path, err: error },
        `${this.#path} cannot be written (${reason}); after a restart this node will fetch the revoked keys from other members`,
      );
    }
  }
}
