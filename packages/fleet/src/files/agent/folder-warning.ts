/** Checks the folder of `-files-dir` when the agent starts. The node creates and opens it later, at the first use. */
import { access, constants } from "node:fs/promises";
import { dirname, resolve } from "node:path";

/** A warning of one line if this user cannot write the folder, or cannot create it. Changes nothing: its disk may not be mounted yet. */
export async function folderWarning(folder: string): Promise<string | undefined> {
  for (let path = resolve(folder); ; path = dirname(path)) {
    try {
      // With the dot, a file in place of the folder is an error too.
      await access(`${path}/.`, constants.W_OK | constants.X_OK);
      return undefined;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code === "ENOENT" && path !== dirname(path)) continue;
      // "EACCES: permission denied, access '/x'"
      const [reason] = message.split(",");
      return `-files-dir: "${folder}" cannot be used (${reason}): this agent can neither publish nor fetch files`;
    }
  }
}
