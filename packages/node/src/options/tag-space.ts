/** Checks that a program's tags leave space for the reserved tags of its node, before the node has a protocol machine. */

import { publicKeyTag } from "@hearsay/mesh/model/key-tag";
import { defaultLetters, requireSpace, withCapabilities } from "@hearsay/mesh/peers/capabilities";
import { encodeTags, SerfError, type Tags } from "@hearsay/serf";
import { NodeError } from "../api/errors.ts";
import type { NodeSettings } from "../api/settings.ts";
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

function withReservedTags(tags: Tags, settings: NodeSettings, features: readonly FeatureTables[]): Tags {
  const ofOptions = features.map((feature) => feature.letters?.(settings) ?? "").join("");
  const own = settings.isSigning ? { ...tags, [publicKeyTag]: anyKey } : tags;
  return withCapabilities(own, defaultLetters + ofOptions);
}
