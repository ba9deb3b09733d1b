/** Decides how a node passes a write on. */
import { maxWindowBytes } from "./push-link.ts";

/** A larger value would delay the small writes behind it. The largest window holds four such values. */
const maxPushedBytes = maxWindowBytes / 4;

/** A push to all neighbours, a push along the writer's tree, or an offer to all neighbours. */
export type Way = "neighbours" | "tree" | "offer";

export interface Situation {
  /** The size of the write's largest value. */
  readonly valueBytes: number;
  readonly packetBytes: number;
  /** False in a pool that is too large for trees, and while the members may disagree on their trees. */
  readonly hasTree: boolean;
  /** False if the write has left its tree, so that other peers may be getting it by a pull. */
  readonly isOnTree: boolean;
  /** Whether the write leaves in the first packet after a quiet interval. */
  readonly followsQuiet: boolean;
  /** Whether the key is rewritten so often that a pull would skip some of its values. */
  readonly isRewritten: boolean;
  readonly isLinkSlow: boolean;
}

export function wayOf(situation: Situation): Way {
  const { valueBytes, packetBytes, hasTree, isOnTree, followsQuiet, isRewritten, isLinkSlow } = situation;
  // A value above a packet is too costly for duplicates. Each pull opens a connection, so the tree comes first.
  if (valueBytes > packetBytes)
    return hasTree && isOnTree && !isRewritten && valueBytes <= maxPushedBytes ? "tree" : "offer";
  // Duplicates carry a rare write past a lost packet or a paused member, but would fill a slow link.
  const needsDuplicates = followsQuiet && !isLinkSlow;
  return hasTree && !needsDuplicates ? "tree" : "neighbours";
}
