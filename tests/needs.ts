/**
 * Options for tests that not every system can run: `test("…", needsLinux("/dev/full"), …)`. `npm test` counts the skipped tests and
 * prints their reasons. In CI, a skipped test fails the run.
 */
import { networkInterfaces } from "node:os";
import type { TestOptions } from "vitest";

declare module "vitest" {
  interface TaskMeta {
    /** The requirement that a skipped test lacks. */
    needs?: string;
  }
}

export const needs = (requirement: string, isMet: boolean): TestOptions =>
  isMet ? {} : { skip: true, meta: { needs: requirement } };

export const needsLinux = (reason: string) => needs(`Linux (${reason})`, process.platform === "linux");

export const needsUnix = (reason: string) => needs(`Unix (${reason})`, process.platform !== "win32");

export const needsShell = needsUnix("/bin/sh");

export const needsFileModes = needsUnix("file modes");

export const needsRoot = needs("root (other accounts)", process.geteuid?.() === 0);

export const needsLoopbackAddresses = needsLinux("several loopback addresses");

export const needsIpv6 = needs(
  "IPv6 loopback",
  Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === "::1")),
);
