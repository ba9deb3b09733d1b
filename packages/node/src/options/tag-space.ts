/** The space that a program's tags share with the reserved tags of its node: the check before the start, and the errors. */

import { publicKeyTag } from "@hearsay/mesh/model/key-tag";
import {
  defaultLetters,
  drainTag,
  fits,
  requireSpace,
  startEntry,
  stopEntry,
  withCapabilities,
} from "@hearsay/mesh/peers/capabilities";
import { encodeTags, SerfError, type Tags } from "@hearsay/serf";
import { NodeError } from "../api/errors.ts";
import type { NodeSettings } from "../api/settings.ts";
import { dividedTags } from "../members/member.ts";
import type { FeatureTables } from "./feature-tables.ts";

/** All public keys have this length. */
const anyKey = "A".repeat(43);

/** @throws NodeError TAGS_TOO_LARGE */
export function checkTagSpace(tags: Tags, settings: NodeSettings, features: readonly FeatureTables[]): void {
  try {
    if (settings.isExtended) requireSpace(withReservedTags(tags, settings, features));
    else encodeTags(tags);
  } catch (cause) {
    if (!(cause instanceof SerfError)) throw cause;
    const reserved = settings.isExtended ? ", including Hearsay's reserved tags" : "";
    const message = `tags must not exceed 512 bytes when encoded${reserved}; use fewer or shorter tags`;
    throw new NodeError("TAGS_TOO_LARGE", message, { cause, option: "tags" });
  }
}

/** The entries of the drain tag that need space: one for each job, cache, listener of `onRelease` and drained ring. */
function entriesOf(tags: Tags): string[] {
  return tags[drainTag]?.split(",").filter((entry) => entry !== startEntry && entry !== stopEntry) ?? [];
}

/** The error for a node's own and reserved tags that have too many entries. */
export function tagsFullError(all: Tags): NodeError {
  const entries = entriesOf(all);
  let fitting = entries.length;
  while (fitting > 0 && !fits({ ...all, [drainTag]: entries.slice(0, fitting).join() })) fitting--;
  const hasOwn = Object.keys(dividedTags(all).tags).length > 0;
  const remedies = [
    ...(fitting > 0 ? ["use fewer jobs and caches on each member"] : []),
    ...(hasOwn ? ["shorten the node's own tags"] : []),
  ];
  const problem = `each job, cache, onRelease listener and drained ring takes an entry in this node's 512 bytes of tags: ${fitting} fit, and this call needs ${entries.length}`;
  return new NodeError("TAGS_TOO_LARGE", `${problem}; ${remedies.join(", or ")}`);
}

/** Runs a command that sets these own and reserved tags. Its error names the entries, if there are any. */
export function withTagErrors<T>(all: Tags, command: () => T): T {
  try {
    return command();
  } catch (error) {
    const isFull = error instanceof NodeError && error.code === "TAGS_TOO_LARGE" && entriesOf(all).length > 0;
    throw isFull ? tagsFullError(all) : error;
  }
}

function withReservedTags(tags: Tags, settings: NodeSettings, features: readonly FeatureTables[]): Tags {
  const ofOptions = features.map((feature) => feature.letters?.(settings) ?? "").join("");
  const own = settings.isSigning ? { ...tags, [publicKeyTag]: anyKey } : tags;
  return withCapabilities(own, defaultLetters + ofOptions);
}
