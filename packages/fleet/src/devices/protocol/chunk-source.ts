/**
 * What the source of a file offers to devices, so that it sends few copies: of the chunks that a device lacks, one that it has sent the fewest
 * times, as in super-seeding (BitTorrent BEP 16), and each chunk only once in a while. Meanwhile devices pass it on to each other.
 */
import type { Rng } from "@hearsay/core";
import { hasChunk } from "../../files/protocol/chunk-set.ts";

export class ChunkSource {
  /** By chunk: how often it was sent, and when last. */
  readonly #times: Uint16Array;
  readonly #sentAt: Float64Array;

  constructor(chunks: number) {
    this.#times = new Uint16Array(chunks);
    this.#sentAt = new Float64Array(chunks).fill(Number.NEGATIVE_INFINITY);
  }

  /**
   * The chunk for a device with the chunks `own`, or -1.
   * @param pauseMs time until a chunk is offered again: ms
   * @param available chunks that the source has; default all
   */
  offer(own: Uint8Array, pauseMs: number, now: number, rng: Rng, available?: Uint8Array): number {
    let chosen = -1;
    let fewest = Number.POSITIVE_INFINITY;
    let equals = 0;
    for (let chunk = 0; chunk < this.#times.length; chunk++) {
      const times = this.#times[chunk]!;
      if (times > fewest || hasChunk(own, chunk) || !this.isDue(chunk, pauseMs, now)) continue;
      if (available && !hasChunk(available, chunk)) continue;
      if (times < fewest) equals = 0;
      fewest = times;
      if (rng.below(++equals) === 0) chosen = chunk;
    }
    return chosen;
  }

  /** Whether the chunk was not sent for this time. */
  isDue(chunk: number, pauseMs: number, now: number): boolean {
    return now - this.#sentAt[chunk]! >= pauseMs;
  }

  onSent(chunk: number, now: number): void {
    this.#times[chunk]!++;
    this.#sentAt[chunk] = now;
  }
}
