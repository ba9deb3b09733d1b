/**
 * The writes that a node sends while its process exits. The process reads no more input, so they leave in packets that no peer confirms.
 * The receivers pass them on as usual.
 */
import type { CapablePeer } from "../peers/capable-peers.ts";

export interface LastMessage {
  /** A message above the size of a packet travels in pieces (`exit/pieces.ts`). */
  readonly bytes: Uint8Array;
  /** The number of writes in it. */
  readonly writes: number;
}

/** The writes of one kind that no peer is known to hold. */
export interface LastWrites {
  readonly count: number;
  /** See `UnsettledWrites.partners`. */
  readonly partners: readonly string[];
  /** Encodes the writes for this peer, and for others that check signatures as it does. Omits the writes that cannot be sent. */
  messages(to: CapablePeer): Iterable<LastMessage>;
}
