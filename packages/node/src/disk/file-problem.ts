/** Describes a system error of a file, for the end of a log line or an error message. */

import { systemCode } from "../api/errors.ts";

export function fileProblem(error: unknown): string {
  const code = systemCode(error);
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "the parent directory does not exist; create it first";
    case "EISDIR":
      return "the path is a directory, not a file";
    case "ENOSPC":
      return "the disk is full";
    case "EDQUOT":
      return "the disk quota is exceeded";
    case "EROFS":
      return "the disk is read-only";
    case "EACCES":
    case "EPERM":
      return `permission denied (${code})`;
    case "EMFILE":
    case "ENFILE":
      return `too many open files (${code}); raise the open file limit (ulimit -n)`;
    case "ERR_ACCESS_DENIED":
      return deniedByNode(error);
    default:
      return code ?? (error instanceof Error ? error.message : String(error));
  }
}

/** The code of a system error, for parentheses in a message. A refusal by Node.js also gets its remedy. */
export function fileCode(error: unknown): string {
  const code = systemCode(error);
  return code === "ERR_ACCESS_DENIED" ? deniedByNode(error) : (code ?? String(error));
}

/** In most versions, the permission model of Node.js disables `fsync` for all paths, so `--allow-fs-write` is no remedy for a saved file. */
function deniedByNode(error: unknown): string {
  const isRead = (error as { readonly permission?: unknown }).permission === "FileSystemRead";
  const remedy = isRead ? "allow the path with --allow-fs-read" : "to save files, start Node.js without that flag";
  return `ERR_ACCESS_DENIED, because Node.js runs with --permission; ${remedy}`;
}
