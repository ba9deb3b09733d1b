/**
 * Keeps the pools of a federation apart: all federated members of a pool have the same tag `zone`. A member of another zone would mix
 * the shared keys of both zones. A member without `levels` may have any tag `zone`, and belongs to the zone whose list it accepts first.
 */

import { MemberState, type PushPullNode } from "@hearsay/core";
import { decodeTags, type Serf, type Tags } from "@hearsay/serf";
import { Capability, capabilitiesOf } from "./capabilities.ts";
import { hasSupportedRevision } from "./unsupported-members.ts";

interface Pool {
  readonly serf: Pick<Serf, "name" | "member">;
  readonly peers: { living(letter: string): readonly string[] };
}

/** Why a member with these tags does not belong in the pool. Undefined if it does. */
export function foreignZoneRefusal(pool: Pool, name: string, tags: Tags): string | undefined {
  const zone = federatedZoneOf(tags);
  if (zone === undefined) return undefined;
  const own = zoneOfPool(pool, name);
  if (own === undefined || own === zone) return undefined;
  const problem = `member ${JSON.stringify(name)} of zone ${zone} cannot be in the pool of zone ${own}`;
  return `${problem}; each zone of a federation is a separate pool, so use only seeds and join addresses of the same zone`;
}

/** Whether this pool is a zone, and a joiner with this list is in no zone yet. It may be joining other zones at the same time. */
export function mustChooseZone(pool: Pool, nodes: readonly PushPullNode[]): boolean {
  if (zoneOfPool(pool) === undefined) return false;
  return nodes.every(({ state, meta }) => {
    if (state === MemberState.dead || state === MemberState.left) return true;
    const tags = decodeTags(meta ?? new Uint8Array());
    // A Serf agent would not repeat a deferred join, and a member that is too old must get its refusal.
    return hasSupportedRevision(tags) && federatedZoneOf(tags) === undefined;
  });
}

/** A node without `levels` has the zone of its peers, because it would pass data between the zones too. */
function zoneOfPool({ serf, peers }: Pool, ignoredPeer?: string): string | undefined {
  const peer = peers.living(Capability.levels).find((name) => name !== ignoredPeer);
  return federatedZoneOf(serf.member(serf.name)?.tags) ?? federatedZoneOf(serf.member(peer ?? "")?.tags);
}

function federatedZoneOf(tags: Tags | undefined): string | undefined {
  return tags && capabilitiesOf(tags).includes(Capability.levels) ? tags.zone : undefined;
}
