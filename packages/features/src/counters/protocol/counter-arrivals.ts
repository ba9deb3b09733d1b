/**
 * Notes the long generations that arrive slowly, in batches. Each peer that learns of a missing generation pushes all of it. So a node
 * behind a thin link asks no further peer for such a generation, and ends the pushes that only repeat it.
 */
import { bucketOf } from "./table/generation-buckets.ts";

/** A generation that has been arriving for this time is slow: ms. */
const slowMs = 2000;
/** After this time without a new part, all peers are asked again: ms. */
const silenceMs = 5000;

interface Arrival {
  readonly id: string;
  /** The sender of the latest new part. */
  readonly peer: string;
  /** Times of the first and the latest new part: monotonic ms. */
  readonly firstAt: number;
  readonly latestAt: number;
}

export class CounterArrivals {
  /** By bucket, because a peer pushes one generation of a bucket at a time. */
  readonly #arrivals = new Map<number, Arrival>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** A batch has brought new changes of a generation. @param isCut the peer has further ones */
  onNews(peer: string, id: string, isCut: boolean): void {
    const bucket = bucketOf(id);
    const last = this.#arrivals.get(bucket);
    const latestAt = this.#now();
    if (isCut) this.#arrivals.set(bucket, { id, peer, firstAt: last?.id === id ? last.firstAt : latestAt, latestAt });
    else if (last?.id === id) this.#arrivals.delete(bucket);
  }

  slowIn(bucket: number): Arrival | undefined {
    const arrival = this.#arrivals.get(bucket);
    if (arrival === undefined || this.#now() >= arrival.latestAt + silenceMs) return undefined;
    return arrival.latestAt - arrival.firstAt >= slowMs ? arrival : undefined;
  }

  /** The peer from which this generation arrives slowly. */
  sourceOf(id: string): string | undefined {
    const arrival = this.slowIn(bucketOf(id));
    return arrival?.id === id ? arrival.peer : undefined;
  }
}
