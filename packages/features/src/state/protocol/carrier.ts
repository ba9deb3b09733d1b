/** Carries the batches of gossip on the connections of a scope. A scope of several zones has none. */
import type { Scope } from "@hearsay/mesh/model/extension";
import { revisionOf } from "@hearsay/mesh/peers/capabilities";
import { emptyBatch } from "./codec/encode.ts";
import type { Carrier } from "./model/types.ts";

/** The first revision of the protocol that has batches. */
const batchesRevision = 11;

export function carrierIn(scope: Scope): Carrier {
  const takesBatches = (peer: string) => revisionOf(scope.member(peer)?.tags ?? {}) >= batchesRevision;
  const send = (peer: string, bytes: Uint8Array) => scope.sendByConnection?.(peer, bytes);
  return {
    takesBatches,
    send,
    isConnected: (peer) => scope.connections?.isOpen(peer) === true && takesBatches(peer),
    connect(peer) {
      const { connections } = scope;
      const isIdle = connections?.reaches(peer) && !connections.isOpen(peer) && connections.queuedBytes(peer) === 0;
      if (isIdle && takesBatches(peer)) send(peer, emptyBatch([]));
    },
  };
}
