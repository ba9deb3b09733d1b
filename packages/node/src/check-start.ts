/** Checks the options of `createNode` and the files that they name, as a start does, without opening sockets or changing files. */

import { resolve } from "node:path";
import { ticketWarning } from "@hearsay/features/identity/node/admission-texts";
import { checkIdentity } from "@hearsay/features/identity/node/identity-file";
import { ticketLeftMs } from "@hearsay/features/identity/node/identity-options";
import { stateFileError } from "@hearsay/features/state/node/state-file";
import { StateStore } from "@hearsay/features/state/node/state-store";
import type { NodeOptions } from "hearsay/api";
import { checkTagLength } from "./call-checks.ts";
import { fileProblem } from "./disk/file-problem.ts";
import { isDiskTrouble } from "./disk/replace-file.ts";
import { requireWritableFolder } from "./disk/writable-folder.ts";
import { NodeError } from "./errors.ts";
import { readKeyringFile } from "./keyring-file.ts";
import { type NodeSettings, nodeSettings } from "./options.ts";
import { checkFile } from "./snapshot/read-file.ts";

/**
 * The errors with which `createNode` would reject, except those of the network. Options that are valid alone and not together
 * give one error at a time. The logger of the options receives the warnings about files.
 */
export async function checkStart(options: NodeOptions): Promise<readonly NodeError[]> {
  const single = await Promise.all(
    Object.entries(options).map(([name, value]) =>
      problemsOf(() =>
        nodeSettings({ ...nameOf(options), ...(name === "levels" ? zoneOf(options) : {}), [name]: value }),
      ),
    ),
  );
  const problems = new Map(single.flat().map((error) => [error.message, error]));
  if (problems.size > 0) return [...problems.values()];
  const together = await problemsOf(() => nodeSettings(options));
  return together.length > 0 ? together : checkFiles(nodeSettings(options), options);
}

/** The default name is that of the host, which may be invalid. */
const nameOf = ({ name }: NodeOptions): NodeOptions => (name === undefined ? {} : { name });

/** Levels need the tag `zone`. */
const zoneOf = ({ tags }: NodeOptions): NodeOptions => (tags === undefined ? {} : { tags });

async function checkFiles(settings: NodeSettings, { logger }: NodeOptions): Promise<readonly NodeError[]> {
  const { tags, state, keyringFile, snapshotPath, signedClaims } = settings;
  const checks: readonly (() => unknown)[] = [
    () => checkTagLength(tags, state !== undefined, signedClaims !== undefined),
    () => signedClaims?.file && checkIdentity(signedClaims.file),
    () => {
      const warning = ticketWarning(ticketLeftMs(signedClaims, Date.now()));
      if (warning) logger?.warn({}, warning);
    },
    () => keyringFile && readKeyringFile(keyringFile),
    async () => {
      const warning = snapshotPath && (await checkFile(snapshotPath, settings));
      if (warning) logger?.warn({ file: snapshotPath }, `snapshotPath: ${snapshotPath} ${warning}`);
    },
    async () => {
      await StateStore.open(state, logger);
      if (state?.file) await checkFolder(resolve(state.file));
    },
  ];
  return (await Promise.all(checks.map(problemsOf))).flat();
}

/** The state file is replaced at the start, which creates a second file in its folder. */
async function checkFolder(path: string): Promise<void> {
  try {
    await requireWritableFolder(path);
  } catch (error) {
    if (!isDiskTrouble(error)) throw stateFileError(path, `cannot be written: ${fileProblem(error)}`, error);
  }
}

async function problemsOf(check: () => unknown): Promise<readonly NodeError[]> {
  try {
    await check();
    return [];
  } catch (error) {
    if (error instanceof NodeError) return [error];
    throw error;
  }
}
