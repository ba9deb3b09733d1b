/** A file that a client sends to the agent in parts, to be published. */

import { type FileHandle, open } from "node:fs/promises";
import type { Context } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import type { FileApi, PoolFile } from "../node/file-api.ts";
import { type ScratchFile, scratchFile } from "../node/leftovers.ts";
import type { FilesConfig } from "./part.ts";

class Upload {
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
  static async begin(node: FileApi, folder: string | undefined): Promise<Upload> {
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

interface Target {
  readonly name: string;
  /** Default: one that is made of the content. */
  readonly version?: string;
  readonly scope: "zone" | "all";
}

/** The unfinished upload of each RPC connection, by its signal. */
const uploads = new WeakMap<AbortSignal, Upload>();

/** Resolves to the published file after the last part, and to none before. */
export async function receivePart(
  { node, config, signal }: Context<FileApi>,
  part: Target & { readonly offset: number; readonly data?: Uint8Array; readonly done?: boolean },
): Promise<PoolFile[]> {
  const { name, scope, offset, data, done, ...version } = part;
  const end = async () => {
    const ended = uploads.get(signal);
    uploads.delete(signal);
    await ended?.remove();
  };
  if (offset === 0) {
    await end();
    uploads.set(signal, await Upload.begin(node, (config as FilesConfig).filesDir));
    signal.addEventListener("abort", () => void end(), { once: true });
    if (signal.aborted) await end();
  }
  const upload = uploads.get(signal);
  if (upload?.bytes !== offset) throw new Refusal(400, "BAD_REQUEST", "The parts of the file are not in order");
  try {
    if (data !== undefined) await upload.append(data);
    if (!done) return [];
    const file = await node.publishFile(upload.path, { name, scope, signal, ...version });
    await end();
    return [file];
  } catch (error) {
    await end();
    throw error;
  }
}
