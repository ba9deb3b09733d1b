/** Types that the pool of a scenario shares with its users. `cluster.ts` implements the pool, and `layers.ts` its two layers. */
import type { SeenState } from "./scenario.ts";

/** Events that a node reports about another node or itself. */
export type UpdateKind =
  | "joined"
  | "suspected"
  | "refuted"
  | "dead"
  | "left"
  | "forgotten"
  | "updated"
  | "heard"
  | "isolated"
  | "no longer isolated"
  | "join failed";

/** `about` is a node's number; for "heard", the number of a broadcast. */
export type UpdateListener = (observer: number, kind: UpdateKind, about: number) => void;

export interface MemberLine {
  readonly node: number;
  readonly state: SeenState | "leaving";
  readonly incarnation: number;
}
