/** The states of a node's first join. `FirstJoin` decides them; health, `ready()` and the features read them. */

export type JoinState =
  /** The node has no seeds to wait for. Other members may have joined it. */
  | { readonly is: "no-seeds" }
  /** `lazySeeds` is set, and the program has not called `join` with a seed. */
  | { readonly is: "lazy" }
  /** The first round at the seeds is under way. */
  | { readonly is: "trying" }
  /** No seed has let the node in during the latest round. `error` is only for messages. */
  | { readonly is: "failed"; readonly error: string }
  /** The seeds lead to no other process, so the node is the first member of its pool. */
  | { readonly is: "first" }
  /** `readyAlone` has ended the wait for the other seeds. */
  | { readonly is: "gave-up" }
  /** The node is in a pool with other members, or has been during this run. */
  | { readonly is: "joined" };

/** Whether the node waits for a seed to let it in. Such a node is not ready. */
export const isJoining = ({ is }: JoinState): boolean => is === "lazy" || is === "trying" || is === "failed";

/** The cause of a node's wait, for messages. */
export function describeJoin(state: JoinState): string {
  if (state.is === "lazy")
    return "lazySeeds is set, so the node does not join automatically; call node.join(seeds), or remove lazySeeds";
  return state.is === "failed" ? state.error : "still contacting the seeds";
}
