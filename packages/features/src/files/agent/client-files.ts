/** Client calls for the files of the pool. Only Hearsay agents support them. */

import type { Calls } from "@hearsay/agent/rpc/client/calls";
import type { CallOptions, PoolFile } from "@hearsay/node";
import { decodeData, decodeFile, decodeFiles } from "./file-messages.ts";

/** Size of the parts in which a file is sent to the agent: bytes. The agent accepts requests up to 256 KiB. */
const PART_BYTES = 240 * 1024;
/** Time limit of calls that wait for a disk: ms. Publishing copies the whole file. */
const LIMIT_MS = 600_000;

export interface FileChoice {
  readonly name: string;
  /** Default: the latest. */
  readonly version?: string | undefined;
}

export interface FileToPublish extends FileChoice {
  /** Whose members can fetch the file: those of the agent's zone, or of all zones. Default `zone`. */
  readonly scope?: "zone" | "all";
}

export class FileCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Publishes a file. The agent gets the content over this connection, so it needs no access to the file.
   * @param content parts of any size
   * @param onSent called with the number of bytes sent so far
   */
  async publish(
    { name, version = "", scope = "zone" }: FileToPublish,
    content: AsyncIterable<Uint8Array>,
    onSent: (bytes: number) => void = () => {},
    options?: CallOptions,
  ): Promise<PoolFile> {
    // An earlier version refuses the second command.
    const command = scope === "all" ? "file-upload-all" : "file-upload";
    let offset = 0;
    const send = (data: Uint8Array) => {
      const body = { Name: name, Version: version, Offset: offset, Data: data };
      offset += data.length;
      return this.#calls.call({ command, body, limitMs: LIMIT_MS }, options);
    };
    for await (const part of content) {
      for (let at = 0; at < part.length; at += PART_BYTES) {
        await send(part.subarray(at, at + PART_BYTES));
        onSent(offset);
      }
    }
    const body = { Name: name, Version: version, Offset: offset, Done: true };
    return this.#calls.read({ command, body, limitMs: LIMIT_MS }, decodeFile, options);
  }

  /** Begins or continues a download. Resolves when the agent has the file, or after half a second with the progress. */
  async fetch({ name, version = "" }: FileChoice, pin: boolean, options?: CallOptions): Promise<PoolFile | undefined> {
    const body = { Name: name, Version: version, Pin: pin };
    const files = await this.#calls.read({ command: "file-fetch", body, limitMs: LIMIT_MS }, decodeFiles, options);
    return files[0];
  }

  /** The content of a file that the agent has. */
  async *read({ name, version = "" }: FileChoice, size: number, options?: CallOptions): AsyncGenerator<Uint8Array> {
    for (let offset = 0; offset < size; ) {
      const body = { Name: name, Version: version, Offset: offset };
      const data = await this.#calls.read({ command: "file-read", body, limitMs: LIMIT_MS }, decodeData, options);
      if (data.length === 0) return;
      yield data;
      offset += data.length;
    }
  }

  list(options?: CallOptions): Promise<PoolFile[]> {
    return this.#calls.read({ command: "file-list" }, decodeFiles, options);
  }

  async remove({ name, version = "" }: FileChoice, everywhere: boolean, options?: CallOptions): Promise<void> {
    const body = { Name: name, Version: version, Everywhere: everywhere };
    await this.#calls.call({ command: "file-remove", body, limitMs: LIMIT_MS }, options);
  }
}
