/** The removal of abandoned temporary folders runs in the background, where a rejection would end the process. */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { part } from "./part.ts";

const startAgent = () => part.start!({ config: {} } as never);
const createFolder = async () => (await import("@hearsay/node/disk/temporary-folder")).temporaryFolder();

test.each([
  ["an agent's start", "temporary-folder", startAgent],
  ["an agent's start", "folder-lock", startAgent],
  ["a new temporary folder", "folder-lock", createFolder],
])("%s causes no unhandled rejection if %s cannot be loaded", async (_, name, act) => {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-leftovers-"));
  mkdirSync(join(folder, "hearsay-files-other"));
  const load = vi.fn(() => Promise.reject(new Error("EMFILE")));
  const onRejection = vi.fn();
  for (const variable of ["TMPDIR", "TEMP"]) vi.stubEnv(variable, folder);
  vi.resetModules();
  vi.doMock(`@hearsay/node/disk/${name}`, load);
  process.on("unhandledRejection", onRejection);
  onTestFinished(() => {
    process.off("unhandledRejection", onRejection);
    vi.doUnmock(`@hearsay/node/disk/${name}`);
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });

  await act();
  await expect.poll(() => load).toHaveBeenCalled();
  await vi.dynamicImportSettled();
  expect(onRejection).not.toHaveBeenCalled();
});
