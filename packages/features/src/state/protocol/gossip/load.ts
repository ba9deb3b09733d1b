/**
 * Decides whether a pool is busy, from a moving average of the new writes. The flood merges rapid rewrites of a key, so these
 * count against the trees. Members mostly reach the same decision, but only a writer sees all of its own rewrites.
 */
import type { StateConfig } from "../config/config.ts";
import { RecentKeys } from "./recent-keys.ts";

/** Writes in each interval from which the flood's duplicates use up its budget. */
const leastWrites = 4;
/** Packets of new writes in each interval beyond which streams must carry them, because packets have no congestion control. */
const mostPackets = 8;
/** The share of rewrites in the bytes up to which one copy of each write costs less than the flood's two copies of the new keys. */
const mostRewritten = 0.5;
/** The time constant of the average: gossip intervals. */
const averagedIntervals = 5;
/** Hysteresis: a pool becomes busy only this factor inside these limits. */
const margin = 1.25;
/** A key that is written again within this many intervals counts as a rewrite. */
const rewriteIntervals = 2;
/** The trees carry about this many of the smallest writes in `rewriteIntervals`. More keys in that time exceed `mostPackets`. */
const maxRecentKeys = 1024;

export class Load {
  readonly #averagedMs: number;
  readonly #packetBytes: number;
  readonly #recentKeys: RecentKeys;
  /** The averages for one interval. */
  #writes = 0;
  #bytes = 0;
  #rewrittenBytes = 0;
  /** Monotonic ms. */
  #countedAt = Number.NEGATIVE_INFINITY;
  #busyUntil = Number.NEGATIVE_INFINITY;

  constructor({ gossipIntervalMs, maxPacketBytes }: StateConfig) {
    this.#averagedMs = averagedIntervals * gossipIntervalMs;
    this.#packetBytes = maxPacketBytes;
    this.#recentKeys = new RecentKeys(rewriteIntervals * gossipIntervalMs, maxRecentKeys);
  }

  /** Whether the trees send less than the flood allows itself on a slow link: two copies of a packet, against four of half a packet. */
  get fitsSlowLink(): boolean {
    return this.#bytes <= this.#packetBytes;
  }

  isBusy(now: number): boolean {
    return now < this.#busyUntil;
  }

  /**
   * Counts writes that are new to this node.
   * @param keys unique in the pool. Empty: only the bytes count
   */
  count(keys: readonly string[], bytes: number, now: number): void {
    const writes = this.#recentKeys.add(keys, now);
    const kept = Math.exp((this.#countedAt - now) / this.#averagedMs);
    this.#countedAt = now;
    this.#writes = this.#writes * kept + writes / averagedIntervals;
    this.#bytes = this.#bytes * kept + bytes / averagedIntervals;
    const rewrittenBytes = keys.length > 0 ? bytes * (1 - writes / keys.length) : 0;
    this.#rewrittenBytes = this.#rewrittenBytes * kept + rewrittenBytes / averagedIntervals;
    const factor = this.isBusy(now) ? 1 : margin;
    const isInside =
      this.#writes >= leastWrites * factor &&
      this.#bytes * factor <= mostPackets * this.#packetBytes &&
      this.#rewrittenBytes * factor <= mostRewritten * this.#bytes;
    // Without further writes, the average falls below `leastWrites` at this time.
    this.#busyUntil = isInside ? now + this.#averagedMs * Math.log(this.#writes / leastWrites) : now;
  }
}
