/** Presents a node's member list to the machine of a hand-over. */

import { isStarting } from "@hearsay/mesh/peers/capabilities";
import { isJoining } from "@hearsay/node/engine/join-state";
import { Candidates } from "@hearsay/node/selection/rendezvous";
import type { HolderList, View } from "../protocol/contract.ts";
import { markOf } from "../protocol/drain-tag.ts";
import type { HandOverHost, Holder, RingView } from "./hand-over-contract.ts";

export function viewOf(host: HandOverHost, ring: RingView, holders: HolderList, holder: Holder): View {
  const { node, living } = host;
  return {
    changes: node.changes,
    holders,
    ring: () => ring.candidates,
    rankingOf: (names) => new Candidates(names),
    member(name) {
      const member = node.member(name);
      if (!member) return undefined;
      const { state, incarnation, reservedTags } = member;
      return { state, incarnation, term: markOf(reservedTags, ring.id)?.term };
    },
    poolSize: () => living.size,
    hasSuspects: () => living.members().some(({ state }) => state !== "alive"),
    arbitersOf: host.arbitersOf,
    ownTags() {
      const { tags, reservedTags } = node.member(host.name)!;
      return JSON.stringify([tags, reservedTags]);
    },
    isJoining() {
      const awaitsPool = isJoining(node.joinState) ? host.awaitsJoin() : node.isSyncing;
      return awaitsPool || holder.isUnprepared?.() === true;
    },
    seeksPool: () => isJoining(node.joinState),
    isStarting: () => isStarting(node.member(host.name)!.reservedTags),
    isSteppedOut: () => ring.isSteppedOut,
    isDoneWith: (member) => holder.isDoneWith?.(member) === true,
  };
}
