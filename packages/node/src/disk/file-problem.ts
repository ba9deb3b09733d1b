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
    default:
      return code ?? (error instanceof Error ? error.message : String(error));
  }
}
