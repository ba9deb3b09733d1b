/**
 * Causal order between replicated data and messages, as extensions see it. A member's recent writes travel ahead of its messages, on the
 * same connection. The receiver applies them before it reads the message, so nothing waits. Gossip spreads all writes as usual.
 */
import type { AheadKind } from "@hearsay/core";
import type { CapablePeer } from "../peers/capable-peers.ts";

/**
 * Older writes are left to gossip: ms. In a simulation with 2 s, a request after a short cut read the old value. A longer time sends more
 * writes that the peer has.
 */
export const recentMs = 30_000;
/** A message follows this many bytes of its sender's latest keys and values. That is one value of the largest default size. */
export const promisedBytes = 64 * 1024;

/** A place among the writes of one member. Each write makes a new object. */
export interface Mark {
  /** When the write was made: monotonic ms. */
  readonly at: number;
}

export interface Packed {
  /** Undefined: there is nothing to send, or nothing fits. */
  readonly message: Uint8Array | undefined;
  /** False if writes were left out for lack of room. */
  readonly isWhole: boolean;
}

/** One kind of replicated data. It notes the writes of this node, and those that have come ahead of other members' messages. */
export interface AheadData<M extends Mark = Mark> {
  readonly kind: (typeof AheadKind)[keyof typeof AheadKind];
  /** The writer's latest write. Undefined if it has no recent one. */
  latest(writer: string, now: number): M | undefined;
  /**
   * Encodes the writer's recent writes after a mark. If they exceed `bytes`, the latest ones are preferred.
   * @param after undefined: all recent writes
   */
  pack(writer: string, after: M | undefined, to: CapablePeer, bytes: number, now: number): Packed;
  /**
   * Applies a message of `pack`, and notes its writes. Returns false if it is malformed.
   * @param at when the latest of these writes was made: monotonic ms
   */
  take(writer: string, from: CapablePeer, message: Uint8Array, at: number, now: number): boolean;
  /** Drops the notes that are no longer recent. */
  sweep?(now: number): void;
}

export interface WritesAhead {
  add(data: AheadData): void;
  /**
   * Queues the recent writes that the connection to a peer has not carried yet. No frame that is queued later overtakes them.
   * @param writer the author of the message that follows. Default: this node
   */
  precede(to: string, writer?: string): void;
  /** Puts the writer's recent writes in front of a packet's message, as far as the packet has room. */
  wrap(to: string, writer: string, message: Uint8Array): { readonly bytes: Uint8Array; readonly isWhole: boolean };
}
