/** Follows the process that has taken this node's state file. In a reload, that process is a member, and logs this node's changes. */

import type { FileLease, LeaseHolder } from "@hearsay/node/disk/file-lease";
import type { TimeSource } from "@hearsay/node/time/scheduler";

/**
 * Longest wait for a holder to join the pool, or to confirm a change: ms. A shorter wait fails writes beside a slow start, and a longer one
 * delays the error if the holder never joins.
 */
export const HOLDER_SILENCE_MS = 5000;
/**
 * Two processes that share a file for longer than this are no reload, but a mistake of set-up: ms. A shorter time would warn of a reload
 * whose old process drains slowly.
 */
const RELOAD_MS = 60_000;

export class FileHolder {
  readonly #lease: FileLease;
  readonly #time: TimeSource;
  readonly #isPeer: (member: string) => boolean;
  /** `listedAt`: when the holder was found, or was last listed as a member. Times are monotonic ms. */
  #known: { readonly holder: LeaseHolder; readonly foundAt: number; listedAt: number } | undefined;

  /** @param isPeer whether this is another member that is alive */
  constructor(lease: FileLease, time: TimeSource, isPeer: (member: string) => boolean) {
    this.#lease = lease;
    this.#time = time;
    this.#isPeer = isPeer;
  }

  /** Whether another process has had the file since this node's last save. */
  get exists(): boolean {
    return this.#known !== undefined;
  }

  /** The holder, if it is a member or may soon be one. */
  get peer(): LeaseHolder | undefined {
    const known = this.#known;
    if (!known?.holder.member) return undefined;
    if (this.#isPeer(known.holder.member)) known.listedAt = this.#time.now();
    return this.#time.now() < known.listedAt + HOLDER_SILENCE_MS ? known.holder : undefined;
  }

  get isReload(): boolean {
    return this.peer !== undefined && this.#time.now() < this.#known!.foundAt + RELOAD_MS;
  }

  /** Reads the present lock. Without one, the last holder stays known until `forget`. */
  async look(): Promise<void> {
    const holder = await this.#lease.holder();
    if (holder === undefined || holder.lock === this.#known?.holder.lock) return;
    this.#known = { holder, foundAt: this.#time.now(), listedAt: this.#time.now() };
  }

  forget(): void {
    this.#known = undefined;
  }
}
