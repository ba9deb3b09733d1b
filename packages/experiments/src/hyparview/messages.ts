/**
 * Messages of HyParView and of the broadcasts over its links. A peer is a name or a number that the driver can turn into an
 * address.
 */

export type ViewMessage<Peer> =
  /** A new member asks its contact for a link and for an introduction. */
  | { readonly type: "join" }
  /** A random walk that ends at a further neighbour of a new member. */
  | { readonly type: "forward-join"; readonly member: Peer; readonly ttl: number }
  /** Asks for a link. An urgent request is always accepted. */
  | { readonly type: "neighbour"; readonly isUrgent: boolean }
  | { readonly type: "accept" }
  | { readonly type: "refuse" }
  /** The sender has removed the receiver from its active view. */
  | { readonly type: "disconnect" }
  /** A random walk that ends at the member which exchanges peers with `origin`. */
  | { readonly type: "shuffle"; readonly origin: Peer; readonly peers: readonly Peer[]; readonly ttl: number }
  | { readonly type: "shuffle-reply"; readonly peers: readonly Peer[] };

/** A broadcast on its way over one link. */
export interface FloodMessage {
  readonly type: "broadcast";
  /** The same for all copies, and unique in the pool. */
  readonly id: number | string;
  /** Links that this copy has passed, including this one. */
  readonly hops: number;
}

/** Messages of a broadcast tree over the links. */
export type TreeMessage =
  | FloodMessage
  /** The sender has had the broadcast already: send it only announcements. */
  | { readonly type: "prune" }
  | { readonly type: "announce"; readonly id: FloodMessage["id"] }
  /** Requests an announced broadcast, and those that follow. */
  | { readonly type: "graft"; readonly id: FloodMessage["id"] };
