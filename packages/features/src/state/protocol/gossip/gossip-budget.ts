/**
 * Token bucket for the gossip of keys. While it has tokens, a node passes new writes on at once. Without tokens, the node sends once in
 * each gossip interval, so that writes share their packets.
 */
import type { Rng } from "@hearsay/core";
import type { StateConfig } from "../config/config.ts";

/** The budget of one interval, in the bytes of full packets. */
const budgetPackets = 3;
/** The cost of a packet beyond its content, for headers and CPU time: bytes. */
const packetCost = 700;
/** The bucket holds the budget of this many intervals, on average. */
const burstIntervals = 2;
/** Repetitions may always fill this share of a packet, because only they reach a member whose neighbours have all failed. */
const reservedShare = 0.4;
const jitterShare = 0.2;

export class GossipBudget {
  /** The bucket is empty until this time: monotonic ms. */
  emptyUntil = Number.NEGATIVE_INFINITY;
  readonly #intervalMs: number;
  readonly #rng: Rng;
  readonly #packetBytes: number;

  constructor({ gossipIntervalMs, maxPacketBytes }: StateConfig, rng: Rng) {
    this.#rng = rng;
    this.#intervalMs = gossipIntervalMs;
    this.#packetBytes = maxPacketBytes;
  }

  /** The least value of `repeatedBytes`. */
  get reservedBytes(): number {
    return reservedShare * this.#packetBytes;
  }

  /** Largest packet in which a round repeats recent writes: bytes. It shrinks with the tokens in the bucket. */
  repeatedBytes(now: number): number {
    const level = (now - this.emptyUntil) / (burstIntervals * this.#intervalMs);
    return Math.min(Math.max(level, reservedShare), 1) * this.#packetBytes;
  }

  /** Charges packets that were sent together. They cost at most the budget of one interval. */
  spend(packets: number, bytes: number, now: number): void {
    const share = Math.min((bytes + packets * packetCost) / (budgetPackets * this.#packetBytes), 1);
    // Members whose buckets run empty together would send in step, and a write would wait for a whole interval at each hop.
    const fullMs = (burstIntervals - 0.5 + this.#rng.float()) * this.#intervalMs;
    this.emptyUntil = Math.max(this.emptyUntil, now - fullMs) + this.#rng.jitter(share * this.#intervalMs, jitterShare);
  }

  /** Empties the bucket for one interval. */
  spendAll(now: number): void {
    this.emptyUntil = now + this.#rng.jitter(this.#intervalMs, jitterShare);
  }
}
