/**
 * Refuses the members of releases that this code cannot work with. Such a member must not count as a Serf agent: it would serve data of
 * its own, and own keys of rings.
 */

import { decodeTags } from "@hearsay/serf";
import { revisionOf } from "./capabilities.ts";

/** The previous release, and its revision of the protocol. */
const oldestRelease = "0.13.0";
const oldestRevision = 9;

/** See `SwimOptions.refusalOf`. */
export function refusalOf(name: string, meta: Uint8Array): string | undefined {
  const revision = revisionOf(decodeTags(meta));
  if (revision === 0 || revision >= oldestRevision) return undefined;
  const problem = `member ${JSON.stringify(name)} runs a release of Hearsay that is too old (protocol revision ${revision})`;
  return `${problem}; upgrade that member to ${oldestRelease} or later`;
}
