/** The removal of abandoned temporary folders runs in the background, where a rejection would end the process. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FolderLock } from "@hearsay/node/disk/folder-lock";
import { temporaryFolder } from "@hearsay/node/disk/temporary-folder";
import { expect, onTestFinished, test, vi } from "vitest";
import { part } from "./part.ts";

const startAgent = () => part.start!({ config: {} } as never);

test.each([
  ["an agent's start", startAgent],
  ["a new temporary folder", temporaryFolder],
])("%s causes no unhandled rejection if a lock cannot be checked", async (_, act) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-leftovers-"));
  mkdirSync(join(folder, "hearsay-files-other"));
  const check = vi.spyOn(FolderLock, "isAbandoned").mockRejectedValue(new Error("EMFILE"));
  const onRejection = vi.fn();
  for (const variable of ["TMPDIR", "TEMP"]) vi.stubEnv(variable, folder);
  process.on("unhandledRejection", onRejection);
  onTestFinished(() => {
    process.off("unhandledRejection", onRejection);
    check.mockRestore();
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });

  await act();
  await expect.poll(() => check).toHaveBeenCalled();
  await nextTurn();
  expect(onRejection).not.toHaveBeenCalled();
});
