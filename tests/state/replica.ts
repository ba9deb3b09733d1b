/** Reads a node's replica, which keeps the own keys that the public API hides after their member's leave. */
import type { NodeMaps } from "@hearsay/features/state/protocol/maps/node-maps";
import { ReplicatedState } from "@hearsay/features/state/protocol/replicated-state";
import type { HearsayNode } from "hearsay";
import { vi } from "vitest";

export function replicaOf(node: HearsayNode): NodeMaps {
  using reads = vi.spyOn(ReplicatedState.prototype, "getShared");
  node.shared.get("any");
  return (reads.mock.contexts[0] as ReplicatedState).parts.maps;
}

/** The number of a member's own keys that a node holds, whether it shows them or not. */
export function heldKeys(node: HearsayNode, owner: string): number {
  const map = replicaOf(node).find(owner);
  return map?.readable().length ?? 0;
}
