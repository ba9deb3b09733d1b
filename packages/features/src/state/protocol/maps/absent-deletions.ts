/**
 * The latest deletions of shared keys that this node did not have. A write of such a key may still be on its way, so the node remembers the
 * deletion, and writes the tombstone when an earlier value arrives. Mostly no such value exists. So these deletions take no place in the map or
 * in the record of deletions, and they are not replicated.
 *
 * In a file or a message, such a deletion is a write without a value that covers no version: its `coversMs` is 0.
 */
import { setNewest } from "@hearsay/core";
import { compareStamps, type Stamp } from "../codec/hlc.ts";
import type { SharedWrite } from "../codec/messages.ts";

/** Bounds the memory. The value is the default limit of shared keys. */
const maxRemembered = 16_384;

/**
 * A write that arrives within this time of a deletion may have been on its way, whatever its stamp says: ms. The time covers a push and one
 * repair. A longer one would remove more writes that were really made later.
 */
export const transitMs = 500;

/**
 * A writer that knows of such a deletion sets these bits in the counter of its stamp, and so shows that its write is the later one. A stamp
 * passes unchanged through members of any release. An ordinary counter has these bits once in 1,024 writes of one ms.
 */
const reactionBits = 0x3ff;

export function asReaction({ ms, count }: Stamp): Stamp {
  return { ms, count: count | reactionBits };
}

interface Remembered {
  readonly deletion: SharedWrite;
  /** Time of the call by this node's wall clock: ms. Undefined for a deletion of another process. */
  readonly calledMs: number | undefined;
}

export function isAbsentDeletion({ value, ttlMs, coversMs }: SharedWrite): boolean {
  return value === null && ttlMs === 0 && coversMs === 0;
}

export class AbsentDeletions {
  /** Grows with each added deletion. */
  changes = 0;
  readonly #byKey = new Map<string, Remembered>();
  readonly #onAdded: (deletion: SharedWrite) => void;

  constructor(onAdded: (deletion: SharedWrite) => void) {
    this.#onAdded = onAdded;
  }

  get size(): number {
    return this.#byKey.size;
  }

  /** In the order in which they were added. */
  get all(): SharedWrite[] {
    return Array.from(this.#byKey.values(), ({ deletion }) => deletion);
  }

  get(key: string): SharedWrite | undefined {
    return this.#byKey.get(key)?.deletion;
  }

  /** @param calledMs see `Remembered` */
  add(deletion: SharedWrite, calledMs?: number): void {
    const known = this.get(deletion.key);
    if (known && compareStamps(deletion, known) <= 0) return;
    setNewest(this.#byKey, deletion.key, { deletion, calledMs }, maxRemembered);
    this.changes++;
    this.#onAdded(deletion);
  }

  forget(key: string): void {
    this.#byKey.delete(key);
  }

  /** The deletion that came after this write, which arrives now. */
  after(write: SharedWrite, wallMs: number): SharedWrite | undefined {
    const remembered = this.#byKey.get(write.key);
    if (remembered === undefined) return undefined;
    const { deletion, calledMs } = remembered;
    if (compareStamps(write, deletion) < 0) return deletion;
    if (calledMs === undefined || (write.count & reactionBits) === reactionBits) return undefined;
    // A stamp from the future shows that the clocks differ. If they differ by more than the deletion's age, the stamps cannot show the order.
    const ageMs = Math.abs(wallMs - calledMs);
    return ageMs < Math.min(transitMs, write.ms - wallMs) ? deletion : undefined;
  }

  dropAfter(wallMs: number): void {
    for (const { key, ms } of this.all) if (ms > wallMs) this.forget(key);
  }
}
