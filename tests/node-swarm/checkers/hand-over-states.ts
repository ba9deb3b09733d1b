/** Reads the named states of the hand-overs from the inside of a node, for the check of their invariants. */
import type { HearsayNode } from "hearsay";
import type { KeyHandOver } from "../../../packages/features/src/ring/node/hand-over.ts";
import { NodeRing } from "../../../packages/features/src/ring/node/node-ring.ts";
import { tableSizes } from "../../table-sizes.ts";

export type HandOverStates = KeyHandOver["machine"]["states"];

/** Returns a function that reads the present states of a node's hand-overs. */
export function handOversOf(node: HearsayNode): () => HandOverStates[] {
  const host = NodeRing.hostOf(node.ring({}));
  let open: Map<string, KeyHandOver> | undefined;
  tableSizes(host.handOvers, (value) => {
    if (value instanceof Map) open = value;
    return value !== host.handOvers;
  });
  if (!open) throw new Error("the hand-overs of the node were not found");
  return () => Array.from(open!.values(), ({ machine }) => machine.states);
}
