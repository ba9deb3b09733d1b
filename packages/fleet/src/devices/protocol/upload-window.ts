/**
 * A congestion window for the chunks that a gateway sends to devices. A device's link is much slower than the gateway's, so only many
 * parallel uploads fill the gateway's link. Too many uploads would share a thin link until all of them miss their deadline.
 *
 * - A chunk that arrives within a third of its deadline widens the window, and a slower chunk narrows it, by at most one slot.
 * - A device gets a second chunk only while half of the window is free, because one chunk nearly fills the device's link.
 * - A full window still admits a chunk every few seconds, because its devices may have stopped reading.
 */

import { setNewest } from "@hearsay/core";
import { chunkBytesFor } from "../../files/protocol/manifest.ts";
import { busyMs, defaultUploads, requestMs, type UploadSlots } from "../../files/protocol/upload-slots.ts";

/** Together with the uploads to members, half of a node's 512 incoming streams. Check-ins and probes need the other half. */
export const maxWindow = 256 - defaultUploads;
/** Largest total size of the open chunks: bytes. */
const maxBytes = 64 * 1024 * 1024;
/** Interval at which a full window admits a chunk: ms. A link that carries the smallest window in time also carries these chunks. */
const probeMs = requestMs / defaultUploads;
/** Devices add up to 20 % of jitter to a wait, and their links are idle if they ask too late. */
const earlyShare = 0.8;

interface Upload {
  readonly device: string;
  readonly since: number;
}

export class UploadWindow {
  /** The oldest first. */
  readonly #open: Upload[] = [];
  /** Time that the link of each recent device needs for a chunk: ms. */
  readonly #chunkMs = new Map<string, number>();
  #size = defaultUploads;
  #bytes = 0;
  #admittedAt = Number.NEGATIVE_INFINITY;
  /** Duration of the last upload: ms. */
  #lastMs = probeMs / 2;

  /** @param awakeMs the device's time awake. The device waits as long again for its open chunks, and then sleeps */
  slotsFor(device: string, awakeMs: number): UploadSlots {
    const deadlineMs = Math.min(requestMs, 2 * awakeMs);
    return {
      waitMs: (bytes, now) => this.#waitMs(device, bytes, now),
      take: (bytes, now) => this.#take({ device, since: now }, bytes, deadlineMs / 3),
    };
  }

  get #isHalfFree(): boolean {
    return this.#open.length < this.#size / 2;
  }

  #uploadsTo(device: string): Upload[] {
    return this.#open.filter((upload) => upload.device === device);
  }

  #waitMs(device: string, bytes: number, now: number): number {
    const isWithinBounds = this.#open.length < maxWindow && this.#bytes + bytes <= maxBytes;
    const [running] = this.#uploadsTo(device);
    if (running === undefined) {
      const hasSlot = this.#open.length < this.#size || now - this.#admittedAt >= probeMs;
      return isWithinBounds && hasSlot ? 0 : busyMs(this.#lastMs);
    }
    if (isWithinBounds && this.#isHalfFree) return 0;
    // The device asks again shortly before its chunk is due, and with exponential backoff after that.
    const dueAt = running.since + (this.#chunkMs.get(device) ?? this.#lastMs);
    return busyMs(earlyShare * Math.abs(dueAt - now));
  }

  #take(upload: Upload, bytes: number, targetMs: number): (endedAt: number) => void {
    const { device, since } = upload;
    // An idle or mostly unused window says nothing about the link, as in TCP (RFC 2861).
    if (since - this.#admittedAt > requestMs) this.#size = defaultUploads;
    this.#admittedAt = since;
    this.#open.push(upload);
    this.#bytes += bytes;
    const maxGain = this.#isHalfFree ? 0 : bytes / chunkBytesFor(0);
    const sharingLink = this.#uploadsTo(device).length;
    return (endedAt) => {
      this.#lastMs = endedAt - since;
      setNewest(this.#chunkMs, device, this.#lastMs / sharingLink, 2 * maxWindow);
      this.#resize(Math.max(-1, Math.min(1 - this.#lastMs / targetMs, maxGain)));
      this.#open.splice(this.#open.indexOf(upload), 1);
      this.#bytes -= bytes;
    };
  }

  #resize(gain: number): void {
    // A quick chunk shows that the link carries all open uploads, including those beyond the window.
    const proven = gain > 0 ? Math.max(this.#size, this.#open.length) : this.#size;
    this.#size = Math.max(defaultUploads, Math.min(proven + gain, maxWindow));
  }
}
