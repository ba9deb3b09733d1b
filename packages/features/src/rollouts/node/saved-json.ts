/** Reads the small JSON files in which members and devices keep the state of their roll-outs. */
import { readFile } from "node:fs/promises";
import { systemCode } from "@hearsay/node/errors";

/** Undefined if the file is missing or damaged: the next change replaces it. Rejects with the system's error if it cannot be read. */
export async function readSavedJson(path: string): Promise<unknown> {
  try {
    return JSON.parse(await readFile(path, "utf8"));
  } catch (error) {
    if (error instanceof SyntaxError || systemCode(error) === "ENOENT") return undefined;
    throw error;
  }
}
