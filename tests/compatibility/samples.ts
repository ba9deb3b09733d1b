/** The archives `stored-X.Y.Z.tar.gz`. `write-samples.mjs` made each one with the build of its release, and describes the files. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** Oldest first. `port` is the port of the stored member. */
export const samples = [
  { version: "0.3.0", writtenAt: "2027-01-05T09:19:11Z", port: 50447, devicePort: 55464 },
  { version: "0.4.0", writtenAt: "2026-12-28T00:28:00Z", port: 53505, devicePort: 49570 },
  { version: "0.5.0", writtenAt: "2026-12-29T12:59:00Z", port: 55757, devicePort: 59811 },
  { version: "0.6.0", writtenAt: "2026-12-30T04:20:00Z", port: 58259, devicePort: 37605 },
  { version: "0.7.0", writtenAt: "2026-12-31T06:27:00Z", port: 46638, devicePort: 56301 },
  { version: "0.8.0", writtenAt: "2026-12-31T18:35:00Z", port: 54424, devicePort: 37976 },
  { version: "0.9.0", writtenAt: "2027-01-01T08:41:00Z", port: 40814, devicePort: 54271 },
  { version: "0.10.0", writtenAt: "2027-01-05T09:17:56Z", port: 51269, devicePort: 51000 },
  { version: "0.11.0", writtenAt: "2027-01-05T09:20:56Z", port: 33193, devicePort: 50861 },
  { version: "0.12.0", writtenAt: "2027-01-05T09:32:26Z", port: 42188, devicePort: 49745 },
  { version: "0.13.0", writtenAt: "2027-01-05T09:16:21Z", port: 60695, devicePort: 37925 },
  { version: "0.14.0", writtenAt: "2027-01-08T19:50:10Z", port: 49529, devicePort: 32843 },
  { version: "0.15.0", writtenAt: "2027-01-10T10:21:24Z", port: 54427, devicePort: 35999 },
];

/** The versions from `first` on, for a file that the earlier archives lack. */
export function versionsSince(first: string): string[] {
  const versions = samples.map(({ version }) => version);
  return versions.slice(versions.indexOf(first));
}

export const archiveOf = (version: string) => readFileSync(new URL(`stored-${version}.tar.gz`, import.meta.url));

export const storedFile = (version: string, path: string) =>
  execFileSync("tar", ["-xzOf", "-", `./${path}`], { input: archiveOf(version), maxBuffer: 2 ** 22 });
