/** Admission control for uploads: limits the number of chunks that a node sends at the same time. */

/** Default of `files.maxUploads`. */
export const defaultUploads = 8;
/** Time limit for connecting to a peer, and again for its reply: ms. */
export const requestMs = 30_000;
/** Shortest and longest time that a refused requester waits: ms. */
const shortestBusyMs = 100;
const longestBusyMs = 5000;

export interface UploadSlots {
  /** 0 if a chunk of this size may be sent now. Otherwise the time after which the requester should ask again: ms. */
  waitMs(bytes: number, now: number): number;
  /** Takes a slot. Returns the function that frees the slot when the upload has ended. */
  take(bytes: number, now: number): (endedAt: number) => void;
}

/** The wait of a refused requester, if a slot is expected to be free after `expectedMs`. */
export function busyMs(expectedMs: number): number {
  return Math.max(shortestBusyMs, Math.min(expectedMs, longestBusyMs));
}

/** A fixed number of slots. A refused requester waits as long as the last upload took. */
export class FixedSlots implements UploadSlots {
  #free: number;
  #lastMs = 0;

  constructor(count: number) {
    this.#free = count;
  }

  waitMs(): number {
    return this.#free > 0 ? 0 : busyMs(this.#lastMs);
  }

  take(_bytes: number, now: number): (endedAt: number) => void {
    this.#free--;
    return (endedAt) => {
      this.#free++;
      this.#lastMs = endedAt - now;
    };
  }
}
