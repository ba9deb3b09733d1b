import { statSync } from "node:fs";

/** Changes when the file is replaced. The inode number alone may not: a new file can reuse the number of a removed one. */
export function fileVersion(path: string): string {
  const { ino, ctimeNs } = statSync(path, { bigint: true });
  return `${ino} ${ctimeNs}`;
}
