/** Unfinished copies of files, which are deleted after a crash. */

import { randomInt } from "node:crypto";
import { join } from "node:path";
import { realDisk } from "@hearsay/node/disk/disk";

/** Whether a name in the folder of a node belongs to a `ScratchFile`. A node deletes these when it opens the folder. */
export const isScratch = (name: string): boolean => /^\d+\.new$/.test(name);

/** The place for an unfinished copy, which is deleted after a crash. The caller creates the file. */
export interface ScratchFile {
  readonly path: string;
  remove(): Promise<void>;
}

/** @param folder a folder that a node has opened. Undefined: a new temporary one */
export async function scratchFile(folder: string | undefined, disk = realDisk): Promise<ScratchFile> {
  const place = folder || (await disk.temporaryFolder());
  const lock = folder ? undefined : await disk.lock(place);
  const path = join(place, `${randomInt(2 ** 47)}.new`);
  const remove = async () => {
    await disk.rm(path, { force: true });
    await lock?.release();
    if (!folder) await disk.rm(place, { recursive: true, force: true });
  };
  return { path, remove };
}
