/** What the agent remembers of the files that it serves over HTTP: whether a copy was checked, and when the content of a URL changed. */

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import { setNewest } from "@hearsay/core";
import type { PoolFile } from "@hearsay/node";
import { checkedContent } from "../node/true-content.ts";

/** Time after which a copy is read again although the file system reports no change: ms. */
const CHECK_MS = 3_600_000;
/** Number of URLs that are remembered. */
const MAX_URLS = 4096;

/** One URL of a file. */
export class ServedFile {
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
export function servedFile(node: object, name: string, version: string | undefined): ServedFile {
  const urls = ofNodes.get(node) ?? new Map<string, ServedFile>();
  const key = JSON.stringify([name, version]);
  const served = urls.get(key) ?? new ServedFile();
  setNewest(urls, key, served, MAX_URLS);
  ofNodes.set(node, urls);
  return served;
}
