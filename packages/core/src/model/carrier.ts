/** The hook by which a layer above spreads membership news in place of gossip, and finds the news that this node has missed. */
import type { Member } from "./member.ts";
import type { PushPullNode } from "./messages.ts";

/** `dispute`: a suspicion or a refutation, which only gossip spreads. It replaces waiting news about its member. */
export type NewsKind = "join" | "change" | "death" | "dispute";

/** Probe intervals between two probes while `Carrier.isSwamped`. */
export const swampedIntervals = 3;

export interface Carrier {
  /**
   * Offers an encoded message. Returns whether the carrier spreads it. The node that has made the message gossips it in any case.
   * @param name the member of a claim
   */
  offer(message: Uint8Array, kind: NewsKind, name?: string): boolean;
  /** Whether all members in a push/pull's list and in this node's list would find a difference without gossip. */
  covers(nodes: readonly PushPullNode[]): boolean;
  /** Whether news is arriving, so that new and unknown members are no sign of a loss. */
  readonly isBusy: boolean;
  /** Whether this node has joined slowly in a rush of joins. All such joiners probe the same few members, so the node accuses none. */
  readonly isSwamped: boolean;
  /** Returns the payload of an ack to a member, with the carrier's own part. */
  writeAck(to: Member, payload: Uint8Array | null): Uint8Array | null;
  /** Returns the payload of a probe's ack without the carrier's part. @param isRelayed the direct ping or its ack was lost */
  readAck(from: Member, payload: Uint8Array | null, isRelayed: boolean): Uint8Array | null;
}
