/** The gateway of a fleet as the source of a file, with the rules of `DeviceUploads` and `UploadWindow`. */

import type { Rng } from "@hearsay/core";
import { ChunkSource } from "@hearsay/fleet/devices/protocol/chunk-source";
import { UploadWindow } from "@hearsay/fleet/devices/protocol/upload-window";

/** Time until a chunk is offered again to devices that can get it from others: ms. */
const pauseMs = 60_000;

export class Publisher {
  readonly source: ChunkSource;
  /** Bytes on the network: all sent bytes, the sent bytes of chunks, and all received bytes. */
  sentBytes = 0;
  chunkBytes = 0;
  receivedBytes = 0;
  /** The time until which its link is in use. */
  busyUntil = 0;
  readonly #window = new UploadWindow();
  readonly #chunkBytes: number;
  readonly #awakeMs: number;
  /** The open uploads, in the order of their arrival. */
  readonly #uploads: { readonly arrivesAt: number; end(at: number): void }[] = [];

  constructor(chunks: number, chunkBytes: number, awakeMs: number) {
    this.#chunkBytes = chunkBytes;
    this.#awakeMs = awakeMs;
    this.source = new ChunkSource(chunks);
  }

  /** The one chunk that a device on mains power gets although other devices send chunks to it, or -1. */
  offer(own: Uint8Array, now: number, rng: Rng): number {
    return this.source.offer(own, pauseMs, now, rng);
  }

  isFree(device: number, now: number): boolean {
    while (this.#uploads.length > 0 && this.#uploads[0]!.arrivesAt <= now) {
      const { arrivesAt, end } = this.#uploads.shift()!;
      end(arrivesAt);
    }
    return this.#window.slotsFor(String(device), this.#awakeMs).waitMs(this.#chunkBytes, now) === 0;
  }

  give(device: number, bytes: number, now: number, arrivesAt: number): void {
    const end = this.#window.slotsFor(String(device), this.#awakeMs).take(this.#chunkBytes, now);
    const place = this.#uploads.findLastIndex((upload) => upload.arrivesAt <= arrivesAt) + 1;
    this.#uploads.splice(place, 0, { arrivesAt, end });
    this.sentBytes += bytes;
    this.chunkBytes += bytes;
  }
}
