/**
 * Detects duplicate queries by their Lamport time and id, so that each is rebroadcast and answered once. A ring like the event
 * buffer, but it holds only ids, since queries are never replayed.
 */

/** "new": rebroadcast and handle the query. "past": the query is older than `minTime`. The others: ignore it. */
type QueryVerdict = "new" | "duplicate" | "past" | "too-old" | "buffer-full";

const maxQueriesPerTime = 1024;

interface Slot {
  lTime: number;
  readonly ids: Set<number>;
}

export class QueryBuffer {
  readonly #size: number;
  readonly #slots: (Slot | undefined)[] = [];
  /** Queries below this Lamport time are refused (Serf's `queryMinTime`). */
  minTime = 0;

  constructor(size: number) {
    this.#size = size;
  }

  /** Whether the buffer holds this query. */
  knows(lTime: number, id: number): boolean {
    const slot = this.#slots[lTime % this.#size];
    return slot?.lTime === lTime && slot.ids.has(id);
  }

  /** Checks a query and stores it if it is new. `clockTime` is the query clock after witnessing the query. */
  add(lTime: number, id: number, clockTime: number): QueryVerdict {
    const size = this.#size;
    if (lTime < this.minTime) return "past";
    if (clockTime > size && lTime < clockTime - size) return "too-old";
    const slot = this.#slots[lTime % size];
    if (!slot || slot.lTime < lTime) {
      this.#slots[lTime % size] = { lTime, ids: new Set([id]) };
      return "new";
    }
    if (slot.lTime > lTime) return "too-old";
    if (slot.ids.has(id)) return "duplicate";
    if (slot.ids.size >= maxQueriesPerTime) return "buffer-full";
    slot.ids.add(id);
    return "new";
  }
}
