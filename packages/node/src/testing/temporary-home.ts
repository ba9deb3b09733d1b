/** Gives a test another account, as far as the account's secret can tell. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished, vi } from "vitest";

/** Makes an empty folder the home directory until the test ends, and returns its path. */
export function temporaryHome(): string {
  const home = mkdtempSync(join(tmpdir(), "hearsay-home-"));
  vi.stubEnv("HOME", home).stubEnv("USERPROFILE", home);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(home, { recursive: true });
  });
  return home;
}
