/** Checks the option `files`, and converts it to plain data that can be sent to a worker thread. */
import { resolve } from "node:path";
import { isPublicKey } from "@hearsay/features/identity/node/ed25519";
import { badOption, optionError } from "@hearsay/node/api/errors";
import { checkNames, checkPath, checkSetting } from "@hearsay/node/options/option-checks";
import type { FileOptions } from "./file-api.ts";

export type FileSettings = Readonly<ReturnType<typeof fileSettings>>;

export interface WithFiles {
  readonly files: FileSettings;
}

export const optionNames: readonly (keyof FileOptions)[] = [
  "folder",
  "maxBytes",
  "uploadRate",
  "downloadRate",
  "maxUploads",
  "maxRequests",
  "publishers",
];

/** @throws NodeError BAD_OPTION */
export function fileSettings(options: unknown = {}) {
  const given = checkNames("files", options, optionNames) as FileOptions;
  const folder = checkPath("files.folder", given.folder);
  const { publishers } = given;
  if (publishers !== undefined && !(Array.isArray(publishers) && publishers.every(isPublicKey)))
    throw optionError("files.publishers", publishers, "must be an array of 43-character public keys");
  if (publishers?.length === 0)
    throw badOption("files.publishers", "must not be empty; list the public keys of the publishers, or remove it");
  const number = (name: "maxBytes" | "uploadRate" | "downloadRate", fallback: number) =>
    given[name] === undefined
      ? fallback
      : Number(checkSetting(`files.${name}`, given[name], [1, Number.MAX_SAFE_INTEGER]));
  const few = (name: "maxUploads" | "maxRequests", least: number) =>
    Number(checkSetting(`files.${name}`, given[name] ?? 8, [least, 64, true]));
  return {
    /** Undefined: a temporary folder. */
    folder: folder === undefined ? undefined : resolve(folder),
    maxBytes: number("maxBytes", 10 * 1024 ** 3),
    /** Bytes a second; Infinity: no limit. */
    uploadRate: number("uploadRate", Number.POSITIVE_INFINITY),
    downloadRate: number("downloadRate", Number.POSITIVE_INFINITY),
    /** Undefined: the option is not set. */
    maxUploads: given.maxUploads === undefined ? undefined : few("maxUploads", 0),
    maxRequests: few("maxRequests", 1),
    /** Undefined: any member may publish. */
    publishers,
  };
}
