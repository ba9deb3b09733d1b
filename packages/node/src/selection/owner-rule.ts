/** The rule for the members that own keys. Rings, `node.owner`, the agent's HTTP API and `hearsay owner` all follow it. */

import crypto from "node:crypto";
import { drainTag, isShell, isStarting } from "@hearsay/mesh/peers/capabilities";
import type { Candidates } from "./rendezvous.ts";

type Tags = Readonly<Record<string, string>>;

export interface Tagged {
  readonly tags?: Tags;
  readonly reservedTags?: Tags;
}

/** A `last-resort` member owns keys only while no member is `serving`. */
export type OwnerRole = "serving" | "last-resort" | "none";

/** The same text for equal tags in any order. */
export const ringText = (tags: Tags): string =>
  JSON.stringify(Object.entries(tags).sort(([a], [b]) => (a < b ? -1 : 1)));

/** The id by which the tags of members name a ring. All releases compute the same id. */
export const ringIdOf = (text: string): string => crypto.hash("sha256", text, "base64url").slice(0, 8);

export const hasDrained = (reservedTags: Tags | undefined, ringId: string): boolean =>
  reservedTags?.[drainTag]?.split(",").includes(ringId) === true;

export function hasTags({ tags = {} }: Tagged, wanted: Tags): boolean {
  return Object.entries(wanted).every(([key, value]) => Object.hasOwn(tags, key) && tags[key] === value);
}

/** Returns the role of a member that is alive or suspect, in the ring of the members with these tags. */
export function ownerRule(wanted: Tags): (member: Tagged) => OwnerRole {
  const ringId = ringIdOf(ringText(wanted));
  return (member) => {
    const { reservedTags } = member;
    if (!hasTags(member, wanted) || isShell(reservedTags) || hasDrained(reservedTags, ringId)) return "none";
    return isStarting(reservedTags) ? "last-resort" : "serving";
  };
}

/**
 * The owners for the program of a node that is behind after a pause: the node is the last resort. Its tags do not say so, because new tags
 * would hide from the hand-overs that the node has refuted a verdict.
 */
export function withLastResort(candidates: Candidates, self: string): Candidates {
  return candidates.names.length > 1 ? candidates.with([], [self]) : candidates;
}
