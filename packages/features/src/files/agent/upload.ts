/** A file that a client sends to the agent in parts, to be published. */
import { type FileHandle, open } from "node:fs/promises";
import type { HearsayNode } from "@hearsay/node";
import { type ScratchFile, scratchFile } from "../node/leftovers.ts";

export class Upload {
  readonly path: string;
  readonly #scratch: ScratchFile;
  readonly #file: FileHandle;
  #bytes = 0;

  private constructor(scratch: ScratchFile, file: FileHandle) {
    this.#scratch = scratch;
    this.path = scratch.path;
    this.#file = file;
  }

  /** @param folder the node's folder of files, if it has one that is not temporary */
  static async begin(node: HearsayNode, folder: string | undefined): Promise<Upload> {
    // The node creates and locks its folder at the first use, and then deletes the uploads in it.
    if (folder) await node.files();
    const scratch = await scratchFile(folder);
    try {
      return new Upload(scratch, await open(scratch.path, "wx", 0o600));
    } catch (error) {
      await scratch.remove();
      throw error;
    }
  }

  get bytes(): number {
    return this.#bytes;
  }

  async append(data: Uint8Array): Promise<void> {
    await this.#file.appendFile(data);
    this.#bytes += data.length;
  }

  async remove(): Promise<void> {
    await this.#file.close();
    await this.#scratch.remove();
  }
}
