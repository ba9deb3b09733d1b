/** The paths of a state file and of the files beside it. */

import { resolve } from "node:path";
import type { Disk } from "@hearsay/node/disk/disk";
import { replacedPath } from "@hearsay/node/disk/replace-file";

/** The paths are absolute, because the process may change its working directory. */
export interface StatePaths {
  /** The state file itself, never a symbolic link. So its logs stay with it when a deploy replaces the folder of a link. */
  readonly path: string;
  /** The path that the option gives, if it is another one. Releases up to 0.14.0 have kept the other files beside that path. */
  readonly linkPath: string | undefined;
}

export async function statePaths(stateFile: string, disk: Disk): Promise<StatePaths> {
  const given = resolve(stateFile);
  return pathsOf(await followLink(given, disk), given);
}

/** The paths for a scope beyond the zone, whose state file has a suffix. */
export async function scopePaths(
  { path, linkPath = path }: StatePaths,
  suffix: string,
  disk: Disk,
): Promise<StatePaths> {
  return pathsOf(await followLink(path + suffix, disk), linkPath + suffix);
}

function pathsOf(path: string, given: string): StatePaths {
  return { path, linkPath: path === given ? undefined : given };
}

/** A path that is no link itself stays as the user has written it. */
export async function followLink(path: string, disk: Disk): Promise<string> {
  const link = await disk.readlink(path).catch(() => undefined);
  return link === undefined ? path : replacedPath(path, disk);
}

export const keyLogPath = (statePath: string) => `${statePath}.keys`;
export const tableLogPath = (statePath: string) => `${statePath}.log`;
