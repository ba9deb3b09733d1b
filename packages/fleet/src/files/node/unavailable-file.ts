/** The error for a published file whose content no member has. */

import { NodeError } from "@hearsay/node/api/errors";
import type { Manifest } from "../protocol/manifest.ts";

export function unavailableFile({ name, version }: Manifest): NodeError {
  const problem = `no reachable member has the content of the file ${name} ${version}`;
  return new NodeError("FILE_UNAVAILABLE", `${problem}; publish the file again, or start a member that has it`);
}

/** Repeats a fetch until a member has the file. Each attempt takes a minute. */
export async function onceAvailable<T>(fetch: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await fetch();
    } catch (error) {
      if (!(error instanceof NodeError) || error.code !== "FILE_UNAVAILABLE") throw error;
    }
  }
}
