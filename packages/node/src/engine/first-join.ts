/** The time limit and the phases of a node's first attempt to join. */

/** Longest time that a start waits for the seeds: ms. A dead seed can take the whole stream timeout. */
export const FIRST_ROUND_MS = 3000;

/** The `joinProblem` during the first attempt to join. */
export const TRYING_SEEDS = "still contacting the seeds";
/** The `joinProblem` before the first attempt. */
export const AWAITING_JOIN =
  "lazySeeds is set, so the node does not join automatically; call node.join(seeds), or remove lazySeeds";
