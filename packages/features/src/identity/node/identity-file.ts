/**
 * The identity file of a node: its key pair, and the number of its latest start, as JSON. It is created at the first start, for
 * its owner alone (mode 0600). No message contains the private key.
 */

import type { Logger } from "@hearsay/node/api/api";
import { NodeError, systemCode } from "@hearsay/node/api/errors";
import { type Disk, realDisk } from "@hearsay/node/disk/disk";
import { fileCode } from "@hearsay/node/disk/file-problem";
import { JsonFile } from "@hearsay/node/disk/json-file";
import { isDiskTrouble, replaceFile } from "@hearsay/node/disk/replace-file";
import { TextFileError } from "@hearsay/node/disk/text-file";
import { requireWritableFolder } from "@hearsay/node/disk/writable-folder";
import type { Platform } from "@hearsay/node/platform/platform";
import type { Signer } from "../protocol/signer.ts";
import { createSigner, isKeyPair, type KeyPair, newKeyPair } from "./ed25519.ts";

export interface Identity extends KeyPair {
  /** See `Signer.start`. 0 if the node has not started yet. */
  readonly start: number;
}

/** Signed claims have 48 bits for it. */
const MAX_START = 2 ** 48 - 1;
const DETAILS = { option: "identityFile" };

/**
 * Reads or creates the identity of a node, and saves the number of this start. Without a path, the node gets a new key that is
 * lost at its end.
 *
 * The number is the wall clock in ms, or one more than the last number if the clock was set back. So a file that cannot be
 * written, such as a mounted secret, is enough.
 * @throws NodeError IDENTITY_FILE
 */
export async function openIdentity(
  path: string | undefined,
  wallMs: number,
  logger: Logger | undefined,
  { disk, randomBytes }: Pick<Platform, "disk" | "randomBytes">,
): Promise<Signer> {
  const known = path === undefined ? undefined : await readIdentity(path, disk);
  const { publicKey, privateKey, start: last } = known ?? { ...newKeyPair(randomBytes), start: 0 };
  const start = Math.min(MAX_START, Math.max(Math.floor(wallMs), last + 1));
  if (path !== undefined) await save(path, { publicKey, privateKey, start }, known !== undefined, logger, disk);
  return createSigner({ publicKey, privateKey }, start, randomBytes);
}

/**
 * Creates the file with a new key pair.
 * @throws NodeError IDENTITY_FILE
 */
export async function createIdentity(path: string): Promise<Identity> {
  const identity = { ...newKeyPair(), start: 0 };
  await save(path, identity, false, undefined, realDisk);
  return identity;
}

/**
 * Undefined if the file does not exist.
 * @throws NodeError IDENTITY_FILE
 */
export async function readIdentity(path: string, disk = realDisk): Promise<Identity | undefined> {
  let json: JsonFile;
  try {
    json = JsonFile.parse(await disk.readFile(path), path);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return undefined;
    if (error instanceof TextFileError) throw new NodeError("IDENTITY_FILE", `identityFile: ${error.message}`, DETAILS);
    throw refusal(path, `cannot be read (${fileCode(error)})`, error);
  }
  const { publicKey, privateKey, start } = (json.value ?? {}) as Partial<Record<keyof Identity, unknown>>;
  if (typeof publicKey !== "string" || typeof privateKey !== "string" || !isKeyPair({ publicKey, privateKey })) {
    throw refusal(
      path,
      "does not contain a valid key pair; restore it, or remove the file to give this node a new identity",
    );
  }
  const isStart = typeof start === "number" && Number.isSafeInteger(start) && start >= 0 && start < MAX_START;
  if (!isStart) throw refusal(path, `the start number must be an integer below ${MAX_START}`);
  return { publicKey, privateKey, start };
}

/**
 * Checks whether `openIdentity` would succeed, without changing or creating the file.
 * @throws NodeError IDENTITY_FILE
 */
export async function checkIdentity(path: string): Promise<void> {
  if ((await readIdentity(path)) !== undefined) return;
  try {
    await requireWritableFolder(path);
  } catch (error) {
    throw notWritten(path, error);
  }
}

async function save(
  path: string,
  identity: Identity,
  exists: boolean,
  logger: Logger | undefined,
  disk: Disk,
): Promise<void> {
  try {
    await replaceFile(path, [`${JSON.stringify(identity, undefined, 2)}\n`], { allowInPlace: true, disk });
    const { mode } = await disk.stat(path);
    if ((mode & 0o077n) !== 0n && process.platform !== "win32") {
      logger?.warn({ path }, `other users can read the private key in ${path}; run: chmod 600 ${path}`);
    }
  } catch (error) {
    // An identity that was read is complete. A new one would be lost, and with it this node's name.
    const isReadOnly = isDiskTrouble(error) || ["EACCES", "EPERM"].includes(systemCode(error) ?? "");
    if (!exists || !isReadOnly) throw notWritten(path, error);
    logger?.debug({ path, err: error }, `${path} cannot be written; the clock numbers the starts of this node`);
  }
}

const notWritten = (path: string, error: unknown): NodeError =>
  refusal(path, `cannot be written (${fileCode(error)})`, error);

function refusal(path: string, problem: string, cause?: unknown): NodeError {
  const details = cause === undefined ? DETAILS : { ...DETAILS, cause };
  return new NodeError("IDENTITY_FILE", `identityFile: ${path}: ${problem}`, details);
}
