/** Reads the small JSON files in which members and devices keep the state of their files and roll-outs. */

import { systemCode } from "@hearsay/node/api/errors";
import type { Disk } from "@hearsay/node/disk/disk";

/** Undefined if the file is missing or damaged: the next change replaces it. Rejects with the system's error if it cannot be read. */
export async function readSavedJson(path: string, disk: Disk): Promise<unknown> {
  try {
    return JSON.parse(String(await disk.readFile(path)));
  } catch (error) {
    if (error instanceof SyntaxError || systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
