/** The invariants of the named states of a hand-over, which the ring's README draws. They are read from the inside of each node. */
import type { HearsayNode } from "hearsay";
import type { KeyHandOver } from "../../../packages/features/src/ring/node/hand-over.ts";
import { NodeRing } from "../../../packages/features/src/ring/node/node-ring.ts";
import { NOTICE_MS } from "../../../packages/features/src/ring/node/peer.ts";
import { tableSizes } from "../../table-sizes.ts";

export type HandOverStates = KeyHandOver["states"] & { readonly now: number };

/** Returns a function that reads the present states of a node's hand-overs. */
export function handOversOf(node: HearsayNode): () => HandOverStates[] {
  const host = NodeRing.hostOf(node.ring({}));
  let open: Map<string, KeyHandOver> | undefined;
  tableSizes(host.handOvers, (value) => {
    if (value instanceof Map) open = value;
    return value !== host.handOvers;
  });
  if (!open) throw new Error("the hand-overs of the node were not found");
  return () => Array.from(open!.values(), ({ states }) => ({ ...states, now: host.node.scheduler.time.now() }));
}

export function* brokenInvariants({ entry, hasServed, phase, peers, now }: HandOverStates): Iterable<string> {
  if (entry !== "joined" && (hasServed || phase === "settled")) yield "a node serves and settles only after its join";
  for (const { name, met, progress, outcome, confirmation } of peers) {
    if (entry !== "joined" && outcome && outcome !== "out") yield `no peer yields to a joining node (${name})`;
    if ((phase === "entering" || phase === "recovering") && met !== "early")
      yield `a new term counts all peers in (${name})`;
    if (met === "late" && outcome) yield `a late peer has no outcome (${name})`;
    if (progress.is === "unheard" && progress.until > now + NOTICE_MS)
      yield `a peer is unheard for at most a second (${name})`;
    if (confirmation.is === "provisional" && confirmation.until > now + NOTICE_MS)
      yield `a provisional confirmation lasts at most a second (${name})`;
  }
}
