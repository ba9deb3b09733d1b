/** A simulated pool of plain `Serf` machines, for tests. */
import { Serf, type SerfEvent, type SerfOptions } from "@hearsay/serf";
import { PoolOfSerfs } from "../pools/serf-pool.ts";
import type { SimNode } from "../world/sim-node.ts";

/** The pool itself uses the node's `onEvent`: listen with the world's. */
export type SerfNode = SimNode<Serf, SerfEvent>;

export class SerfPool extends PoolOfSerfs<Serf, SerfEvent> {
  protected make(options: SerfOptions): Serf {
    return new Serf(options);
  }
}
