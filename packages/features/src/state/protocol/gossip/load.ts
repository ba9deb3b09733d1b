/**
 * Decides whether a pool is busy, from a moving average of the new writes. Each member sees all writes, so members reach the same
 * decision at about the same time.
 */
import type { StateConfig } from "../config/config.ts";

/** Writes in each interval from which the flood's duplicates use up its budget. */
const leastWrites = 4;
/** Packets of new writes in each interval beyond which streams must carry them, because packets have no congestion control. */
const mostPackets = 8;
/** The time constant of the average: gossip intervals. */
const averagedIntervals = 5;
/** Hysteresis: a pool becomes busy only this factor inside both limits. */
const margin = 1.25;

export class Load {
  readonly #averagedMs: number;
  readonly #packetBytes: number;
  /** The averages for one interval. */
  #writes = 0;
  #bytes = 0;
  /** Monotonic ms. */
  #countedAt = Number.NEGATIVE_INFINITY;
  #busyUntil = Number.NEGATIVE_INFINITY;

  constructor({ gossipIntervalMs, maxPacketBytes }: StateConfig) {
    this.#averagedMs = averagedIntervals * gossipIntervalMs;
    this.#packetBytes = maxPacketBytes;
  }

  /** Whether the trees send less than the flood allows itself on a slow link: two copies of a packet, against four of half a packet. */
  get fitsSlowLink(): boolean {
    return this.#bytes <= this.#packetBytes;
  }

  isBusy(now: number): boolean {
    return now < this.#busyUntil;
  }

  /** Counts writes that are new to this node. */
  count(writes: number, bytes: number, now: number): void {
    const kept = Math.exp((this.#countedAt - now) / this.#averagedMs);
    this.#countedAt = now;
    this.#writes = this.#writes * kept + writes / averagedIntervals;
    this.#bytes = this.#bytes * kept + bytes / averagedIntervals;
    const factor = this.isBusy(now) ? 1 : margin;
    const isInside = this.#writes >= leastWrites * factor && this.#bytes * factor <= mostPackets * this.#packetBytes;
    // Without further writes, the average falls below `leastWrites` at this time.
    this.#busyUntil = isInside ? now + this.#averagedMs * Math.log(this.#writes / leastWrites) : now;
  }
}
