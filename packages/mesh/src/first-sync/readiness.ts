/**
 * The messages of the first synchronisation, and the terms that its parts share. In a federation, the answers describe only the zone's data.
 *
 *     0xe4 0       question: is the receiver ready?
 *     0xe4 1 | 2   answer: no | yes. A member whose tags cannot say yet that it is ready sends 2 unasked
 *     0xe4 3 | 4   the same answers from a member without data, which needs no fetch
 *     0xe4 5       question to a seed, whose only answer is 4: joiners must not all fetch from their seed
 */
import { readinessMessageType } from "@hearsay/core";
import type { HeldData, ZoneScope } from "../model/extension.ts";
import type { CapablePeer, CapablePeers } from "../peers/capable-peers.ts";

export const Readiness = { question: 0, no: 1, yes: 2, noAndEmpty: 3, yesAndEmpty: 4, questionIfEmpty: 5 } as const;

/** Longest wait without progress: ms. */
export const firstSyncLimitMs = 10_000;
/** Pause after a member has not answered a stream, which it does if it does not know this node yet: ms. */
export const retryMs = 200;

export interface SyncScope extends ZoneScope {
  readonly list: { readonly data: readonly HeldData[]; holders(peers: CapablePeers): readonly string[] };
}

/** The other living members that replicate data. */
export const holdersOf = ({ list, peers }: SyncScope) => list.holders(peers);
export const lacksData = ({ list }: SyncScope) => list.data.every((data) => data.isEmpty ?? !data.holdsAnything);
export const pendingMembersOf = ({ extensions }: SyncScope) =>
  extensions.find(({ pendingMembers }) => pendingMembers)?.pendingMembers;
/** A member that is asked for a proof has replicated state, also if its proof never arrives. */
export const hasUnproven = ({ extensions }: SyncScope) => extensions.some(({ holdsBackMembers }) => holdsBackMembers);

export function send(scope: SyncScope, to: CapablePeer, kind: number): void {
  scope.send(to.endpoint, Uint8Array.of(readinessMessageType, kind));
}
