/** Records the events of simulated nodes, for tests. */
import type { Machine } from "@hearsay/core";
import type { SimNode } from "@hearsay/sim/world/sim-node";
import type { World } from "@hearsay/sim/world/world";

export type Recorded<M extends Machine<E>, E> = SimNode<M, E> & {
  /** Events of the machine, with their time. Tests may clear it. */
  readonly events: { readonly at: number; readonly event: E }[];
};

/** Starts recording, including events while nodes are being added. Uses the world's `onEvent`. */
export function record<M extends Machine<E>, E>(world: World<M, E>): void {
  world.onEvent = (node, event, at) => recorded(node).events.push({ at, event });
}

export function recorded<M extends Machine<E>, E>(node: SimNode<M, E>): Recorded<M, E> {
  const known = node as SimNode<M, E> & Partial<Recorded<M, E>>;
  return "events" in known ? (known as Recorded<M, E>) : Object.assign(node, { events: [] });
}
