/** A file that a client sends to the agent, to be published. */

import { open } from "node:fs/promises";
import type { Context } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import { onAbort } from "@hearsay/node/api/on-abort";
import type { FileApi, PoolFile } from "../node/file-api.ts";
import { type ScratchFile, scratchFile } from "../node/leftovers.ts";
import type { FilesConfig } from "./part.ts";

interface Upload extends ScratchFile {
  bytes: number;
  append(data: Uint8Array): Promise<void>;
}

/** @param folder the node's folder of files, if it has one that is not temporary */
async function beginUpload(node: FileApi, folder: string | undefined): Promise<Upload> {
  // The node creates and locks its folder at the first use, and then deletes the uploads in it.
  if (folder) await node.files();
  const { path, remove } = await scratchFile(folder);
  const file = await open(path, "wx", 0o600).catch(async (error: unknown) => {
    await remove();
    throw error;
  });
  const upload: Upload = {
    path,
    bytes: 0,
    async append(data) {
      await file.appendFile(data);
      upload.bytes += data.length;
    },
    remove: () => file.close().then(remove),
  };
  return upload;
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
  { node, config, log, signal }: Context<FileApi>,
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
    uploads.set(signal, await beginUpload(node, (config as FilesConfig).filesDir));
    const warn = ({ message }: Error) =>
      log.warn({}, `failed to delete an aborted upload: ${message}; check the agent's disk`);
    onAbort(signal, () => void end().catch(warn));
    if (signal.aborted) await end();
  }
  const upload = uploads.get(signal);
  if (upload?.bytes !== offset) throw new Refusal(400, "BAD_REQUEST", "The file's chunks arrived out of order");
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

/** Bodies that one agent receives at once. Each takes space on the disk that `files_max_bytes` does not count. */
const MAX_BODIES = 4;
/** The default of `files_max_bytes`. */
const MAX_BYTES = 10 * 1024 ** 3;
const bodies = new WeakMap<FileApi, number>();

/** Publishes the body of an HTTP request. No error names a path of the agent's disk. */
export async function receiveWhole(
  { node, config, log, signal }: Context<FileApi>,
  { content, ...target }: Target & { readonly content: AsyncIterable<Uint8Array> },
): Promise<PoolFile> {
  const { filesDir, filesMaxBytes = MAX_BYTES } = config as FilesConfig;
  const open = bodies.get(node) ?? 0;
  if (open >= MAX_BODIES)
    throw new Refusal(503, "BUSY", `${MAX_BODIES} files are already being uploaded; try again later`);
  bodies.set(node, open + 1);
  let upload: Upload | undefined;
  try {
    upload = await beginUpload(node, filesDir);
    for await (const part of content) {
      if (upload.bytes + part.length > filesMaxBytes) {
        throw new Refusal(413, "BODY_TOO_LARGE", `the file is larger than files_max_bytes (${filesMaxBytes} bytes)`);
      }
      await upload.append(part);
    }
    return await node.publishFile(upload.path, { ...target, signal });
  } catch (error) {
    const { code, path, syscall, message } = error as NodeJS.ErrnoException;
    if (code !== "FILE_STORAGE" && code !== "IDENTITY_FILE" && (path ?? syscall) === undefined) throw error;
    log.warn({}, `the upload of "${target.name}" failed: ${message}`);
    throw new Refusal(507, "FILE_STORAGE", "the agent cannot store the file; see its log for details");
  } finally {
    bodies.set(node, bodies.get(node)! - 1);
    await upload?.remove();
  }
}
