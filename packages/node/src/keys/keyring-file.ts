/**
 * The keyring file: a JSON array of keys in base64, the primary key first, as Serf's `-keyring-file`. It is read once at the
 * start and rewritten after each change of the keys. No error message contains a key.
 */

import { threadId } from "node:worker_threads";
import { NodeError, systemCode } from "../api/errors.ts";
import { type Disk, realDisk } from "../disk/disk.ts";
import { fileCode } from "../disk/file-problem.ts";
import { JsonFile } from "../disk/json-file.ts";
import { replaceFileSync } from "../disk/replace-file.ts";
import { TextFileError } from "../disk/text-file.ts";
import { checkKey } from "./encryption-key.ts";

/** Much more than a keyring needs: each key may be tried on every packet. */
const MAX_FILE_BYTES = 64 * 1024;
const DETAILS = { option: "keyringFile" };

/** @throws NodeError KEYRING_FILE */
export async function readKeyringFile(path: string, disk = realDisk): Promise<Uint8Array[]> {
  const json = await readJson(path, disk);
  const list = json.value;
  if (!Array.isArray(list)) throw refusal(json.place([]), "must contain a JSON array of base64 keys");
  // The end of the message is Serf's.
  if (list.length === 0) throw refusal(path, "is empty: Keyring file contains no keys");
  return list.map((entry: unknown, i) => {
    try {
      return checkKey("keyringFile", entry, `key ${i + 1}`);
    } catch (error) {
      throw refusal(json.place([i]), error instanceof Error ? error.message : String(error));
    }
  });
}

/**
 * Replaces the file synchronously: when this node confirms to the pool that a key is installed, the key must survive the end of
 * the process.
 * @throws the system's error; the file is unchanged then
 */
export function writeKeyringFile(path: string, keys: readonly Uint8Array[], disk = realDisk): void {
  const text = JSON.stringify(
    keys.map((key) => Buffer.from(key).toString("base64")),
    undefined,
    2,
  );
  // Nodes of one process may share a file while each runs in its own thread.
  const temporary = `.${process.pid}.${threadId}.tmp`;
  replaceFileSync(path, [text], { temporary, allowInPlace: true, disk });
}

async function readJson(path: string, disk: Disk): Promise<JsonFile> {
  try {
    const file = await disk.open(path, "r");
    try {
      const buffer = Buffer.alloc(MAX_FILE_BYTES + 1);
      const { bytesRead } = await file.read(buffer, 0, buffer.length, 0);
      if (bytesRead > MAX_FILE_BYTES)
        throw refusal(path, `is larger than ${MAX_FILE_BYTES} bytes; check that it is a keyring file`);
      return JsonFile.parse(buffer.subarray(0, bytesRead), path);
    } finally {
      await file.close();
    }
  } catch (error) {
    if (error instanceof NodeError) throw error;
    if (error instanceof TextFileError) {
      const remedy = 'the file must contain a JSON array of keys, such as ["KEY"]';
      throw new NodeError("KEYRING_FILE", `keyringFile: ${error.message}; ${remedy}`, DETAILS);
    }
    const code = systemCode(error);
    if (code === "ENOENT")
      throw refusal(path, "does not exist; create it with a JSON array of one or more keys", error);
    throw refusal(path, `cannot be read (${fileCode(error)})`, error);
  }
}

function refusal(place: string, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? DETAILS : { ...DETAILS, cause };
  return new NodeError("KEYRING_FILE", `keyringFile: ${place}: ${problem}`, details);
}
