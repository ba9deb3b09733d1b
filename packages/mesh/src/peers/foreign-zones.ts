/**
 * Keeps the pools of a federation apart: all federated members of a pool have the same tag `zone`. A member of another zone would mix
 * the shared keys of both zones. Members outside a federation may have any zone.
 */

import type { Serf, Tags } from "@hearsay/serf";
import { Capability, capabilitiesOf } from "./capabilities.ts";

interface Pool {
  readonly serf: Pick<Serf, "name" | "member">;
  readonly peers: { living(letter: string): readonly string[] };
}

/** Why a member with these tags does not belong in the pool. Undefined if it does. */
export function foreignZoneRefusal({ serf, peers }: Pool, name: string, tags: Tags): string | undefined {
  const zone = federatedZoneOf(tags);
  if (zone === undefined) return undefined;
  // A node outside the federation also refuses, because it would pass data between the zones.
  const peer = peers.living(Capability.levels).find((other) => other !== name);
  const own = federatedZoneOf(serf.member(serf.name)?.tags) ?? federatedZoneOf(serf.member(peer ?? "")?.tags);
  if (own === undefined || own === zone) return undefined;
  const problem = `member ${JSON.stringify(name)} of zone ${zone} cannot be in the pool of zone ${own}`;
  return `${problem}; each zone of a federation is a separate pool, so use only seeds and join addresses of the same zone`;
}

function federatedZoneOf(tags: Tags | undefined): string | undefined {
  return tags && capabilitiesOf(tags).includes(Capability.levels) ? tags.zone : undefined;
}
