/** The internal option of a node that will call `rollout` later. With it, an agent without operators fails at its start, not at that call. */
export const takesPartKey = Symbol("takesPart");
