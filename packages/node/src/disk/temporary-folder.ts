/** Temporary folders. A process that is killed leaves them behind, with up to gigabytes of data. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FolderLock } from "./folder-lock.ts";

const prefix = "hearsay-files-";

/** The caller locks the folder, so that a later process deletes it after a crash. */
export function temporaryFolder(): Promise<string> {
  removeLeftovers().catch(() => {});
  return mkdtemp(join(tmpdir(), prefix));
}

/** Deletes the temporary folders of nodes whose process has ended. Callers may ignore a failure: the next process tries again. */
export async function removeLeftovers(): Promise<void> {
  const names = await readdir(tmpdir()).catch(() => []);
  for (const name of names.filter((one) => one.startsWith(prefix))) {
    const folder = join(tmpdir(), name);
    if (await FolderLock.isAbandoned(folder)) await rm(folder, { recursive: true, force: true }).catch(() => {});
  }
}
