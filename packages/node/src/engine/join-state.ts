/** The states of a node's first join. `FirstJoin` decides them; health, `ready()` and the features read them. */

export type JoinState =
  /** The node has no seeds to wait for. Other members may have joined it. */
  | { readonly is: "no-seeds" }
  /** `lazySeeds` is set, and the program has not called `join` with a seed. */
  | { readonly is: "lazy" }
  /** The first round at the seeds is under way. */
  | { readonly is: "trying" }
  /** No seed has let the node in during the latest round. The texts are only for messages. */
  | {
      readonly is: "failed";
      readonly error: string;
      /** Set if this node is a seed itself, and all other seeds are down. */
      readonly remedy?: string | undefined;
    }
  /** The seeds lead to no other process. The node is one of them, and waits for a pool to find it: see `SeedWait`. */
  | { readonly is: "expecting" }
  /** The seeds lead to no other process, so the node is the first member of its pool. */
  | { readonly is: "first" }
  /** `readyAlone` has ended the wait for the other seeds. */
  | { readonly is: "gave-up" }
  /** The node is in a pool with other members, or has been during this run. */
  | { readonly is: "joined" };

/** Whether the node waits for a seed to let it in, or for its pool to find it. Such a node is not ready. */
export const isJoining = ({ is }: JoinState): boolean =>
  is === "lazy" || is === "trying" || is === "expecting" || is === "failed";

/** The cause of a node's wait, for messages. */
export function describeJoin(state: JoinState): string {
  if (state.is === "lazy")
    return "lazySeeds is set, so the node does not join automatically; call node.join(seeds), or remove lazySeeds";
  if (state.is === "expecting")
    return "its seeds lead only to itself, so it waits a few seconds for members of a running pool before it begins a new one";
  if (state.is !== "failed") return "still contacting the seeds";
  return state.remedy ? `${state.error}; ${state.remedy}` : state.error;
}
