import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { folderWarning } from "./folder-warning.ts";

test("a missing folder is accepted and not created; a path that can be none gives a warning", async () => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-files-"));
  try {
    const [inner, file] = [join(folder, "a/b"), join(folder, "file")];
    expect([await folderWarning(inner), existsSync(inner)]).toEqual([undefined, false]);
    writeFileSync(file, "");
    expect(await folderWarning(join(file, "x"))).toBe(
      `-files-dir: "${file}/x" cannot be used (ENOTDIR: not a directory): this agent can neither publish nor fetch files`,
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
