/** The downloads that clients of an agent have begun. A download continues when its client has gone. */

import { setTimeout as sleep } from "node:timers/promises";
import type { FileApi, PoolFile } from "../node/file-api.ts";

const ofNodes = new WeakMap<FileApi, Map<string, Promise<PoolFile>>>();

interface FetchRequest {
  readonly name: string;
  /** Undefined: the latest. */
  readonly version: string | undefined;
  readonly pin: boolean;
}

/**
 * Begins or continues a download. Resolves when the file is complete, or after `waitMs` with the progress. Rejects with the error of
 * the download; the next call begins again.
 */
export async function fetchFor(node: FileApi, request: FetchRequest, waitMs: number): Promise<PoolFile | undefined> {
  const { name, version, pin } = request;
  let fetches = ofNodes.get(node);
  if (fetches === undefined) ofNodes.set(node, (fetches = new Map()));
  const key = JSON.stringify([name, version, pin]);
  let running = fetches.get(key);
  if (running === undefined) {
    running = node.fetchFile(name, { pin, ...(version === undefined ? {} : { version }) });
    fetches.set(key, running);
    const end = () => void fetches.delete(key);
    running.then(end, end);
  }
  const timer = new AbortController();
  try {
    const waited = sleep(waitMs, undefined, { signal: timer.signal }).catch(() => undefined);
    const file = await Promise.race([running, waited]);
    if (file !== undefined) return file;
    const listed = latest(await node.files(), name, version);
    if (listed?.state !== "complete") return listed;
    // The node is still checking its copy.
    const { path: _, ...unchecked } = listed;
    return { ...unchecked, state: "fetching" };
  } finally {
    timer.abort();
  }
}

/** The file of this name and version. Without a version, the one that was published last. */
export function latest(files: readonly PoolFile[], name: string, version: string | undefined): PoolFile | undefined {
  return files.filter((file) => file.name === name && (version === undefined || file.version === version)).at(-1);
}
