/** Temporary folders and unfinished copies of files. A process that is killed leaves them behind, with up to gigabytes of data. */
import { randomInt } from "node:crypto";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

export const temporaryPrefix = "hearsay-files-";

/** Whether a name in the folder of a node is that of a `ScratchFile`. A node deletes these when it opens the folder. */
export const isScratch = (name: string): boolean => /^\d+\.new$/.test(name);

/** The place for an unfinished copy, which is deleted after a crash. The caller creates the file. */
export interface ScratchFile {
  readonly path: string;
  remove(): Promise<void>;
}

/** @param folder a folder that a node has opened. Undefined: a new temporary one */
export async function scratchFile(folder: string | undefined): Promise<ScratchFile> {
  const place = folder || (await mkdtemp(join(tmpdir(), temporaryPrefix)));
  const lock = folder ? undefined : await (await import("@hearsay/node/disk/folder-lock")).FolderLock.take(place);
  const path = join(place, `${randomInt(2 ** 47)}.new`);
  const remove = async () => {
    await rm(path, { force: true });
    await lock?.release();
    if (!folder) await rm(place, { recursive: true, force: true });
  };
  return { path, remove };
}

/** Deletes the temporary folders of nodes whose process has ended. Never rejects. */
export async function removeLeftovers(): Promise<void> {
  const names = await readdir(tmpdir()).catch(() => []);
  for (const name of names.filter((one) => one.startsWith(temporaryPrefix))) {
    const { FolderLock } = await import("@hearsay/node/disk/folder-lock");
    const folder = join(tmpdir(), name);
    if (await FolderLock.isAbandoned(folder)) await rm(folder, { recursive: true, force: true }).catch(() => {});
  }
}
