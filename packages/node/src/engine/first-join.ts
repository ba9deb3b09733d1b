/** The time limit and the phases of a node's first attempt to join. */

/** Longest time that a start waits for the seeds: ms. A dead seed can take the whole stream timeout. */
export const FIRST_ROUND_MS = 3000;

/** The `joinProblem` during the first attempt to join. */
export const TRYING_SEEDS = "its seeds are being tried";
/** The `joinProblem` before the first attempt. */
export const AWAITING_JOIN = "it has lazySeeds, and waits for a join; call node.join(seeds), or remove lazySeeds";
