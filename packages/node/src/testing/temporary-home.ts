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

/** Does synchronous work with the rights of another account. The process must run as root. */
export function asAccount<T>(uid: number, work: () => T): T {
  process.seteuid!(uid);
  try {
    return work();
  } finally {
    process.seteuid!(0);
  }
}
