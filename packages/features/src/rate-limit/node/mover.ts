/** Moves the counts of keys that this node does not own to their owners, the highest counts first. */

import type { Phase } from "@hearsay/node/stop";
import { pause } from "@hearsay/node/time/pause";
import type { KeyCount } from "./messages.ts";
import type { Owners } from "./owners.ts";
import { noCount, totalOf, type Windows } from "./windows.ts";

/** Number of keys that are examined in one turn of the event loop. */
const SLICE = 1024;
/** Pause between two slices, and before another pass over the table: ms. Shorter ones apply while this node owns no keys. */
const ownerPauses = { slice: 5, pass: 1000 };
const formerOwnerPauses = { slice: 1, pass: 100 };
export const MOVE_TIMEOUT_MS = 2000;

export class Mover {
  readonly #owners: Owners;
  readonly #owned: Windows;
  readonly #seen: Windows;
  /** Number of the present run. A new run ends the earlier one. */
  #run = 0;
  #isRunning = false;
  /** Whether the run needs another pass. */
  #isDue = false;
  readonly #openRequests = new Set<{ readonly owner: string }>();

  /** @param seen receives the counts that have moved */
  constructor(owners: Owners, owned: Windows, seen: Windows) {
    this.#owners = owners;
    this.#owned = owned;
    this.#seen = seen;
  }

  /** To be called when the owners have changed. */
  restart(): void {
    void this.#start(1);
  }

  /** To be called when the table has got a key of another owner. */
  repeat(): void {
    if (this.#isRunning) this.#isDue = true;
    else void this.#start(this.#pauses.pass);
  }

  /** Gives up all keys. Resolves when they have moved, or no further key moves. */
  leave(phase: Phase): Promise<void> | undefined {
    const { stop } = this.#owners.host;
    this.#owners.leave();
    const isMoving = () => this.#isRunning || [...this.#openRequests].some(({ owner }) => !stop.isSilent(owner));
    return phase.transfer(() => (isMoving() ? this.#owned.size : 0));
  }

  get #pauses() {
    return this.#owners.isOwner ? ownerPauses : formerOwnerPauses;
  }

  async #start(delayMs: number): Promise<void> {
    const { time, host } = this.#owners;
    const run = ++this.#run;
    const isCurrentAfter = (ms: number) =>
      pause(time, ms, host.ended).then(() => run === this.#run && !host.ended.aborted);
    this.#isRunning = true;
    if (!(await isCurrentAfter(delayMs))) return;
    this.#isDue = false;
    const keys = this.#owned.keysByHits();
    while (this.#moveSlice(keys, run)) if (!(await isCurrentAfter(this.#pauses.slice))) return;
    this.#isRunning = false;
    if (this.#isDue) this.repeat();
  }

  /** Returns whether further keys may follow. */
  #moveSlice(keys: Iterator<string>, run: number): boolean {
    const { time, host } = this.#owners;
    const now = time.now();
    const byOwner = new Map<string, KeyCount[]>();
    let examined = 0;
    for (let next: IteratorResult<string>; examined < SLICE && !(next = keys.next()).done; examined++) {
      const key = next.value;
      const owner = this.#owners.ownerOf(key);
      const count = owner === host.name ? noCount : this.#owned.read(key, now);
      if (owner === undefined || count === noCount) continue;
      if (!byOwner.has(owner)) byOwner.set(owner, []);
      const ageMs = Math.max(0, Math.floor(now - this.#owned.risenAt(key, now)));
      byOwner.get(owner)!.push([key, count[0], count[1], count[2] ?? 0, ageMs]);
    }
    for (const [owner, counts] of byOwner) if (this.#owners.takesCounts(owner)) void this.#send(owner, counts, run);
    return examined === SLICE;
  }

  async #send(owner: string, counts: readonly KeyCount[], run: number): Promise<void> {
    const request = { owner };
    this.#openRequests.add(request);
    const reply = await this.#owners.send(owner, ["merge", counts], MOVE_TIMEOUT_MS);
    this.#openRequests.delete(request);
    if (typeof reply === "string") return this.repeat();
    // After a further change, this node may own the keys again.
    if (run !== this.#run && this.#owners.isOwner) return;
    const now = this.#owners.time.now();
    for (const [key, ...sent] of counts) {
      const count = this.#owned.read(key, now);
      if (totalOf(count) > totalOf(sent)) continue;
      // An eviction would remove the highest counts, which have moved first.
      if (!this.#seen.isFull) this.#seen.merge(key, count, now, this.#owned.risenAt(key, now));
      this.#owned.delete(key);
    }
  }
}
