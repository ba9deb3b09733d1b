/** Converts a member of the protocol machine to the public `Member`. */

import { publicKeyTag } from "@hearsay/mesh/model/key-tag";
import { Capability, capabilitiesOf, capabilityTag, drainTag } from "@hearsay/mesh/peers/capabilities";
import { type SerfMember, setTag } from "@hearsay/serf";
import type { Member } from "../api/api.ts";
import type { WallClock } from "../time/wall-clock.ts";

/** @param traits what Serf's member does not say */
export function memberFor(member: SerfMember, clock: WallClock, traits: Partial<Member> = {}): Member {
  const { vsn } = member;
  const { tags, reservedTags } = dividedTags(member.tags);
  // Spreads in this literal would make it ten times slower.
  const plain = {
    name: member.name,
    address: member.endpoint.address,
    port: member.port,
    tags,
    reservedTags,
    capabilities: capabilitiesOf(member.tags),
    status: member.status,
    state: member.state,
    incarnation: member.incarnation,
    since: clock.date(member.since),
    protocolMin: vsn[0]!,
    protocolMax: vsn[1]!,
    protocolCur: vsn[2]!,
    delegateMin: vsn[3]!,
    delegateMax: vsn[4]!,
    delegateCur: vsn[5]!,
  };
  return Object.assign(plain, traits);
}

/** Separates the reserved tags, so that a program can pass the other tags to `setTags` again. */
export function dividedTags(all: Readonly<Record<string, string>>): Pick<Member, "tags" | "reservedTags"> {
  if (!Object.hasOwn(all, capabilityTag)) return { tags: { ...all }, reservedTags: {} };
  const isSigning = capabilitiesOf(all).includes(Capability.signatures);
  const reservedTags: Record<string, string> = { [capabilityTag]: all[capabilityTag]! };
  if (all[drainTag] !== undefined) reservedTags[drainTag] = all[drainTag];
  if (isSigning) reservedTags[publicKeyTag] = all[publicKeyTag] ?? "";
  const tags: Record<string, string> = {};
  for (const key of Object.keys(all)) if (!Object.hasOwn(reservedTags, key)) setTag(tags, key, all[key]!);
  return { tags, reservedTags };
}
