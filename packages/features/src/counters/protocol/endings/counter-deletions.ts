/**
 * The records of deleted counters. A record is a shared key with the time of the counter's last deletion. It lets a member that has
 * missed the deletion void its instances, so a long life is safer. But records take the places of the program's keys, and no call frees them.
 */
import { FixedReader, FixedWriter } from "@hearsay/wire";
import type { ReplicatedState } from "../../../state/protocol/replicated-state.ts";
import { deletionKeptMs, graceMs } from "../table/counter-limits.ts";
import { largestTime } from "../table/counter-names.ts";

/** Prefix of the shared keys that hold deletions. Reserved for counters. */
const deletionPrefix = "\0counter/";
/** Name of the shared key that holds the watermark. No counter has the empty name. */
export const watermarkKey = deletionPrefix;

/** Records crowd the shared map when they take more than this share of the places that other keys leave. */
const crowdedShare = 0.5;
/** The records' room counts as at least this share of the map. With less, the other keys crowd the map, and health warns of them. */
const leastRoom = 0.2;
/** Beyond `crowdedShare`, each such share of that room halves the life of a new record. The shortest life is reached at about 0.6. */
const halvingShare = 0.01;

/** Name of the shared key that holds the time of the counter's deletion. */
export function deletionKey(counter: string): string {
  return deletionPrefix + counter;
}

/** Inverse of `deletionKey`. Undefined for other keys. */
export function counterOfDeletionKey(key: string): string | undefined {
  return key.startsWith(deletionPrefix) && key !== watermarkKey ? key.slice(deletionPrefix.length) : undefined;
}

/**
 * Value of that key.
 * @param ms wall-clock time of the deletion
 */
export function encodeDeletion(ms: number): Uint8Array {
  return new FixedWriter().f64(ms).finish();
}

/** Inverse of `encodeDeletion`. 0: never deleted, or invalid. */
export function decodeDeletion(value: Uint8Array | undefined): number {
  if (value?.length !== 8) return 0;
  const ms = new FixedReader(value).f64();
  return ms > 0 && ms <= largestTime ? ms : 0;
}

export class DeletionRecords {
  readonly #state: ReplicatedState;

  constructor(state: ReplicatedState) {
    this.#state = state;
  }

  /** Whether new records get less than their full life. */
  get areCrowded(): boolean {
    return this.#share > crowdedShare;
  }

  /**
   * Records a deletion. Throws StateError.
   * @param deletedAt wall-clock ms
   */
  write(counter: string, deletedAt: number, now: number): void {
    // A renewed record takes no further place, and the earlier deletion keeps its life.
    const remainingMs = Math.min(this.endOf(counter) - this.#state.wallAt(now), deletionKeptMs);
    const lifeMs = Math.ceil(Math.max(this.#lifeMs, remainingMs));
    this.#state.setShared(deletionKey(counter), encodeDeletion(deletedAt), now, lifeMs);
  }

  /** When the counter's record expires: wall-clock ms. 0: it has none. */
  endOf(counter: string): number {
    const record = this.#state.getShared(deletionKey(counter));
    return record ? record.stamp.ms + record.ttlMs : 0;
  }

  /** The life of a new record: ms. Within the shortest life, each member passes a drop, although clocks differ. */
  get #lifeMs(): number {
    const halvings = Math.max(0, this.#share - crowdedShare) / halvingShare;
    return Math.max(graceMs, deletionKeptMs / 2 ** halvings);
  }

  /** The records' share of the places that other keys leave. */
  get #share(): number {
    const records = this.#state.countShared(deletionPrefix) - (this.#state.getShared(watermarkKey) ? 1 : 0);
    const { maxSharedKeys } = this.#state.config;
    const otherKeys = this.#state.countShared() - records;
    return records / Math.max(maxSharedKeys - otherKeys, leastRoom * maxSharedKeys);
  }
}
