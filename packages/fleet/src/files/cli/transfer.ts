/** Sends and reads the content of a file over an RPC connection, so that the agent needs no access to the client's disk. */

import type { RpcClient } from "@hearsay/agent/rpc/client/client";
import { RpcError } from "@hearsay/agent/rpc/client/rpc-error";
import type { CallOptions } from "@hearsay/node/api/cancellation";
import type { PoolFile } from "../node/file-api.ts";
import { FILE_OPERATIONS } from "../operations.ts";

/** Size of the parts in which a file is sent to the agent: bytes. The agent accepts requests up to 256 KiB. */
const PART_BYTES = 240 * 1024;

interface FileChoice {
  readonly name: string;
  readonly version?: string | undefined;
}

/**
 * Publishes a file.
 * @param content parts of any size
 * @param onSent called with the number of bytes sent so far
 */
export async function sendFile(
  client: RpcClient,
  choice: FileChoice & { readonly scope?: "zone" | "all" },
  content: AsyncIterable<Uint8Array>,
  onSent?: (bytes: number) => void,
): Promise<PoolFile> {
  const { uploadPart } = client.of(FILE_OPERATIONS);
  let offset = 0;
  for await (const part of content) {
    for (let at = 0; at < part.length; at += PART_BYTES) {
      const data = part.subarray(at, at + PART_BYTES);
      await uploadPart({ ...choice, offset, data });
      offset += data.length;
      onSent?.(offset);
    }
  }
  const [file] = (await uploadPart({ ...choice, offset, done: true })).files;
  if (file === undefined) throw new RpcError("BAD_ANSWER", "malformed response (the file record is missing)");
  return file;
}

/** The content of a file that the agent has. */
export async function* readContent(
  client: RpcClient,
  { name, version, size }: FileChoice & { readonly size: number },
  options?: CallOptions,
): AsyncGenerator<Uint8Array> {
  for (let offset = 0; offset < size; ) {
    const data = await client.of(FILE_OPERATIONS).read({ name, version, offset }, options);
    if (data.length === 0) return;
    yield data;
    offset += data.length;
  }
}
