/** Describes a system error of a file, for the end of a log line or an error message. */

import { systemCode } from "../api/errors.ts";

export function fileProblem(error: unknown): string {
  const code = systemCode(error);
  switch (code) {
    case "ENOENT":
    case "ENOTDIR":
      return "its folder does not exist; make that first";
    case "EISDIR":
      return "it is a folder; give the path of a file in it";
    case "ENOSPC":
      return "the disk is full";
    case "EDQUOT":
      return "the disk quota is used up";
    case "EROFS":
      return "the disk is read-only";
    case "EACCES":
    case "EPERM":
      return `this user may not (${code})`;
    case "EMFILE":
    case "ENFILE":
      return `no file descriptor is left (${code}); raise the limit of open files (ulimit -n)`;
    default:
      return code ?? (error instanceof Error ? error.message : String(error));
  }
}
