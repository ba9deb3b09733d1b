/**
 * The content of files for clients of the agent. For HTTP, the agent remembers whether a copy was checked, and when the content of a URL
 * changed.
 */

import { createReadStream } from "node:fs";
import { open, stat } from "node:fs/promises";
import type { FileContent } from "@hearsay/agent/operations/operation";
import { Refusal } from "@hearsay/agent/operations/refusal";
import { setNewest } from "@hearsay/core";
import type { FileApi, PoolFile } from "../node/file-api.ts";
import { checkedContent } from "../node/true-content.ts";
import { fetchFor, latest } from "./agent-fetches.ts";

/** Time after which a copy is read again although the file system reports no change: ms. */
const CHECK_MS = 3_600_000;
/** Largest part of a file in an RPC answer: bytes. */
const PART_BYTES = 1024 * 1024;
/** Number of URLs that are remembered. */
const MAX_URLS = 4096;

/** One URL of a file. */
class ServedFile {
  #last: { readonly root: string; readonly modified: number } | undefined;
  #check: { readonly stamp: string; readonly at: number; readonly isSound: Promise<boolean> } | undefined;

  /** The time for `Last-Modified`. Other content gets a later second, also after a withdrawal or two publications in one second. */
  modified({ root, publishedAt }: PoolFile): Date {
    if (this.#last?.root !== root) {
      const earliest = this.#last ? 1000 * (Math.floor(this.#last.modified / 1000) + 1) : 0;
      const time = publishedAt.getTime();
      this.#last = { root, modified: time >= earliest ? time : Math.max(earliest, Date.now()) };
    }
    return new Date(this.#last.modified);
  }

  /** Whether the copy has the published content. The requests for the ranges of a download share one check. */
  async isSound(file: PoolFile, path: string): Promise<boolean> {
    const stats = await stat(path, { bigint: true }).catch(() => undefined);
    const stamp = [path, stats?.ino, stats?.size, stats?.mtimeNs, stats?.ctimeNs].join();
    const at = performance.now();
    if (this.#check?.stamp !== stamp || at - this.#check.at > CHECK_MS)
      this.#check = { stamp, at, isSound: read(file, path) };
    if (await this.#check.isSound) return true;
    this.#check = undefined;
    return false;
  }
}

async function read(file: PoolFile, path: string): Promise<boolean> {
  try {
    for await (const _ of checkedContent(createReadStream(path, { highWaterMark: 1024 * 1024 }), file));
    return true;
  } catch {
    return false;
  }
}

const ofNodes = new WeakMap<object, Map<string, ServedFile>>();

/** @param version undefined: the URL of the latest version */
function servedFile(node: object, name: string, version: string | undefined): ServedFile {
  const urls = ofNodes.get(node) ?? new Map<string, ServedFile>();
  const key = JSON.stringify([name, version]);
  const served = urls.get(key) ?? new ServedFile();
  setNewest(urls, key, served, MAX_URLS);
  ofNodes.set(node, urls);
  return served;
}

/** @throws Refusal unless the agent has a sound copy */
export async function contentOf(
  node: FileApi,
  name: string,
  version: string | undefined,
  signal: AbortSignal,
): Promise<FileContent> {
  const file = latest(await node.files({ signal }), name, version);
  if (file === undefined) throw new Refusal(404, "UNKNOWN_FILE", `no file named "${name}" has been published`);
  const { path, size, root, state } = file;
  if (path !== undefined) {
    const served = servedFile(node, name, version);
    const modified = served.modified(file);
    if (await served.isSound(file, path)) return { path, size, name, tag: root, modified };
    fetchFor(node, { name, version: file.version, pin: false }, 0).catch(() => {});
    const problem = `this agent's copy of "${name}" is corrupt and is being fetched again; try again later`;
    throw new Refusal(409, "INCOMPLETE_FILE", problem);
  }
  const remedy = state === "fetching" ? "try again later" : `run: hearsay fetch ${name}`;
  throw new Refusal(409, "INCOMPLETE_FILE", `this agent does not have a complete copy of "${name}"; ${remedy}`);
}

/** The client checks the content. */
export async function partOf(
  node: FileApi,
  name: string,
  version: string | undefined,
  offset: number,
): Promise<Uint8Array> {
  const file = latest(await node.files(), name, version);
  if (file?.path === undefined) throw new Refusal(409, "INCOMPLETE_FILE", "This agent does not have the whole file");
  const content = await open(file.path, "r");
  try {
    const part = Buffer.alloc(Math.max(0, Math.min(PART_BYTES, file.size - offset)));
    const { bytesRead } = await content.read(part, 0, part.length, offset);
    return part.subarray(0, bytesRead);
  } finally {
    await content.close();
  }
}
