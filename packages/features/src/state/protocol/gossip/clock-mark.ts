/**
 * Tells the pool the time of the deletions that only this node knows (`absent-deletions.ts`). Otherwise a member whose clock is behind would give a
 * later write an earlier stamp, and the deletion would remove that write.
 *
 * The mark is the tombstone of one hidden key. It spreads like any write, advances the hybrid clock of each receiver, and ends after `maxDriftMs`,
 * when all clocks have passed it. A later mark of any member serves as well, so a pool writes about three marks a second at most.
 */
import { Fifo, type Rng } from "@hearsay/core";
import { compareStamps, noStamp, type Stamp } from "../codec/hlc.ts";
import type { StateConfig } from "../config/config.ts";
import type { SharedMap } from "../maps/shared-map.ts";

const clockMarkKey = "\0clock/mark";

/** Mean wait of a deletion that closely follows a mark: ms. It leaves half a second for the mark to spread. */
const waitMs = 400;
const jitterShare = 0.25;

interface ClockMarkParts {
  readonly config: StateConfig;
  readonly shared: SharedMap;
  wallAt(now: number): number;
  writeShared(key: string, value: null, ttlMs: number, now: number): void;
}

export class ClockMark {
  readonly #parts: ClockMarkParts;
  readonly #rng: Rng;
  /** The deletions that no mark has followed, oldest first. `dueAt`: monotonic ms. */
  #waiting = new Fifo<{ readonly stamp: Stamp; readonly dueAt: number }>();
  /** The latest stamp of the deletions since the last review. */
  #added = noStamp;

  constructor(parts: ClockMarkParts, rng: Rng) {
    this.#parts = parts;
    this.#rng = rng;
  }

  /** When `review` may have to write a mark: monotonic ms. */
  get deadline(): number {
    return this.#waiting.first?.dueAt ?? Number.POSITIVE_INFINITY;
  }

  /** Notes a deletion of this node, of its state file, or of a member that leaves. Call `review` afterwards. */
  onDeletion(stamp: Stamp): void {
    if (compareStamps(stamp, this.#added) > 0) this.#added = stamp;
  }

  /** Writes a mark if a deletion has waited long enough for the mark of another member. */
  review(now: number): void {
    if (this.#added === noStamp && now < this.deadline) return;
    const { config, shared } = this.#parts;
    const wallMs = this.#parts.wallAt(now);
    const mark = shared.get(clockMarkKey) ?? noStamp;
    if (this.#added.ms > wallMs - config.maxDriftMs) {
      const followsMark = wallMs < mark.ms + waitMs;
      this.#waiting.push({
        stamp: this.#added,
        dueAt: followsMark ? now + this.#rng.jitter(waitMs, jitterShare) : now,
      });
    }
    this.#added = noStamp;
    while (this.#waiting.first && compareStamps(this.#waiting.first.stamp, mark) <= 0) this.#waiting.shift();
    if (now < this.deadline) return;
    this.#waiting = new Fifo();
    this.#parts.writeShared(clockMarkKey, null, 0, now);
  }
}
