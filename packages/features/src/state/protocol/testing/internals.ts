/** Access to the parts of a replica, for tests. */
import type { Endpoint } from "@hearsay/core";
import type { ReplicatedState } from "../replicated-state.ts";
import { StateFetch } from "../transfers/fetch.ts";

export function inspect({ name, generation, roots, parts }: ReplicatedState) {
  const owners = Array.from(parts.maps.owners(), (map) => ({
    ...map.line(),
    keys: map.liveCount,
    tombstones: map.tombstoneCount,
    heartbeat: map.heartbeat,
    isListed: parts.maps.isListed(map.owner),
  }));
  return {
    name,
    generation,
    roots,
    owners,
    sharedKeys: parts.shared.liveCount,
    sharedTombstones: parts.shared.size - parts.shared.liveCount,
    isPushing: parts.gossip.deadline < Number.POSITIVE_INFINITY,
    heartbeats: parts.heartbeats.waiting,
    heldWrites: parts.own.heldCount,
  };
}

/** Like `ReplicatedState.fetchFrom`, but calls `onEnd` at the instant at which the fetch ends. */
export function fetchKeys(
  { parts }: ReplicatedState,
  from: Endpoint,
  onEnd: (isComplete: boolean) => void,
  now: number,
): void {
  parts.fetch = new StateFetch(parts.forRepair, from, parts.fetch, now, onEnd);
}
