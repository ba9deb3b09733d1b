/** Limits the time for which calls wait for a disk that does not answer. */

import { answerEveryMs } from "@hearsay/node/disk/file-lease";

/**
 * Longest wait for a write: ms. Snapshots and migrations of a volume stall it for less time. A longer wait would hold callers beside a disk
 * that has failed for good.
 */
export const STALL_MS = 30_000;

export class StallLimit {
  /** For each wait: its rejection, and its length so far in ms. */
  readonly #waits = new Map<(error: unknown) => void, number>();

  /** Settles as the work does, unless `rejectAll` or `rejectOverdue` comes first. The work itself goes on. */
  watch<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waits.set(reject, 0);
      const end = () => this.#waits.delete(reject);
      work.then(resolve, reject);
      work.then(end, end);
    });
  }

  /**
   * To be called every `answerEveryMs`. Counts the calls, so that a pause of this process is no stall of the disk.
   * @param onStall makes the error for each wait that has reached the limit
   */
  rejectOverdue(onStall: () => unknown): void {
    for (const [reject, waitedMs] of this.#waits) {
      if (waitedMs < STALL_MS) {
        this.#waits.set(reject, waitedMs + answerEveryMs);
        continue;
      }
      this.#waits.delete(reject);
      reject(onStall());
    }
  }

  rejectAll(error: unknown): void {
    for (const reject of this.#waits.keys()) reject(error);
    this.#waits.clear();
  }
}
