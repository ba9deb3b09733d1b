/** The gateway of a fleet as the source of a file, with the rules of `DeviceUploads` and the default of `files.maxUploads`. */

import type { Rng } from "@hearsay/core";
import { ChunkSource } from "@hearsay/fleet/devices/protocol/chunk-source";

/** Time until a chunk is offered again to devices that can get it from others: ms. */
const pauseMs = 60_000;
/** Chunks that a gateway or a device sends at the same time. */
export const maxUploads = 8;

export class Publisher {
  readonly source: ChunkSource;
  /** Bytes on the network: all sent bytes, the sent bytes of chunks, and all received bytes. */
  sentBytes = 0;
  chunkBytes = 0;
  receivedBytes = 0;
  /** The time until which its link is in use. */
  busyUntil = 0;
  /** The end of the last upload in each place. */
  readonly #uploads = new Float64Array(maxUploads);

  constructor(chunks: number) {
    this.source = new ChunkSource(chunks);
  }

  /** The one chunk that a device on mains power gets although other devices send chunks to it, or -1. */
  offer(own: Uint8Array, now: number, rng: Rng): number {
    return this.source.offer(own, pauseMs, now, rng);
  }

  isFree(now: number): boolean {
    return this.#uploads.some((end) => end <= now);
  }

  give(bytes: number, now: number, arrivesAt: number): void {
    this.#uploads[this.#uploads.findIndex((end) => end <= now)] = arrivesAt;
    this.sentBytes += bytes;
    this.chunkBytes += bytes;
  }
}
