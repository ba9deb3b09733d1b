import { access, constants } from "node:fs/promises";
import { dirname } from "node:path";
import { replacedPath } from "./replace-file.ts";

/**
 * Checks whether this user may create a file in the folder of this path, or in the folder of the file to which it links.
 * Does not detect a full disk.
 * @throws the system's error
 */
export async function requireWritableFolder(path: string): Promise<void> {
  // With the dot, a file in place of the folder is an error too.
  await access(`${dirname(await replacedPath(path))}/.`, constants.W_OK | constants.X_OK);
}
