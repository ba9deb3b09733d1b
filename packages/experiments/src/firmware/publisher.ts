/** The publisher of a file in a large fleet: a source that sends each chunk at most once in a period, over one link. */

import type { Rng } from "@hearsay/core";
import { ChunkSource } from "@hearsay/features/devices/protocol/chunk-source";

export class Publisher {
  readonly #periodMs: number;
  readonly #source: ChunkSource;
  /** Bytes of chunks. */
  sentBytes = 0;
  /** Bytes of the devices' reports. */
  receivedBytes = 0;
  busyUntil = 0;

  constructor(chunks: number, periodMs: number) {
    this.#periodMs = periodMs;
    this.#source = new ChunkSource(chunks);
  }

  /** The chunk for a device with these chunks, or -1. */
  offer(own: Uint8Array, now: number, rng: Rng): number {
    return this.#source.offer(own, this.#periodMs, now, rng);
  }

  give(chunk: number, bytes: number, now: number, busyUntil: number): void {
    this.#source.onSent(chunk, now);
    this.sentBytes += bytes;
    this.busyUntil = busyUntil;
  }
}
