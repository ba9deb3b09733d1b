/** Carries the batches of gossip on the connections of a scope. A scope of several zones has none. */
import type { Scope } from "@hearsay/mesh/model/extension";
import { emptyBatch } from "./codec/encode.ts";
import type { Carrier } from "./model/types.ts";

export function carrierIn(scope: Scope): Carrier {
  const send = (peer: string, bytes: Uint8Array) => scope.sendByConnection?.(peer, bytes);
  return {
    send,
    isConnected: (peer) => scope.connections?.isOpen(peer) === true,
    connect(peer) {
      const { connections } = scope;
      const isIdle = connections?.reaches(peer) && !connections.isOpen(peer) && connections.queuedBytes(peer) === 0;
      if (isIdle) send(peer, emptyBatch([]));
    },
  };
}
