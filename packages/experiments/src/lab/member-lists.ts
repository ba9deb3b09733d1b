/** The member list of each simulated member, read from its machine, with the latest change of each row. */
import type { Pool } from "@hearsay/sim/scenario/layers";
import type { SeenState } from "@hearsay/sim/scenario/scenario";

export interface ListEntry {
  readonly status: SeenState;
  /** SWIM's incarnation number. */
  readonly version: number;
}

export interface ListRow extends ListEntry {
  readonly member: number;
  /** The entry that the latest change has replaced. */
  readonly before: ListEntry | undefined;
  readonly hasJustChanged: boolean;
}

interface RowHistory {
  entry: ListEntry;
  before: ListEntry | undefined;
  /** Times of the pool: ms. */
  changedAt: number;
  readAt: number;
}

/** A row counts as just changed for this time: virtual ms. */
const justMs = 5000;

export const isSameEntry = (a: ListEntry, b: ListEntry): boolean => a.status === b.status && a.version === b.version;

export class MemberLists {
  readonly #pool: Pool;
  /** By member: its entry in the lists at the start. A newcomer has none. */
  readonly #initial: readonly (ListEntry | undefined)[];
  readonly #startedAt: number;
  /** By observer and member: the rows that were changed or read. */
  readonly #rows: readonly Map<number, RowHistory>[];

  /** @param pool in which all running members list each other as alive */
  constructor(pool: Pool) {
    this.#pool = pool;
    this.#startedAt = pool.now;
    this.#initial = Array.from({ length: pool.size }, (_, member) =>
      pool.runs(member) ? { status: "alive", version: pool.incarnation(member, member)! } : undefined,
    );
    this.#rows = this.#initial.map(() => new Map());
  }

  /** To be called when a machine reports an event about a member. */
  onEvent(observer: number, member: number): void {
    this.#read(observer, member, this.#pool.now);
    // A member that refutes a claim has no member event about itself.
    this.#read(member, member, this.#pool.now);
  }

  /** False once the observer has forgotten the member. The machines report no event for that. */
  has(observer: number, member: number): boolean {
    return this.#pool.holds(observer, member) !== "unknown";
  }

  row(observer: number, member: number): ListRow {
    const { entry, before, changedAt } = this.#read(observer, member);
    return { member, ...entry, before, hasJustChanged: this.#pool.now - changedAt < justMs };
  }

  #firstRow(observer: number, member: number): RowHistory {
    const known = this.#initial[observer] && this.#initial[member];
    const entry = known ?? { status: "unknown", version: 0 };
    return { entry, before: undefined, changedAt: Number.NEGATIVE_INFINITY, readAt: this.#startedAt };
  }

  #read(observer: number, member: number, eventAt?: number): RowHistory {
    const pool = this.#pool;
    const rows = this.#rows[observer]!;
    const row = rows.get(member) ?? this.#firstRow(observer, member);
    rows.set(member, row);
    const entry = {
      status: pool.holds(observer, member),
      version: pool.incarnation(observer, member) ?? row.entry.version,
    };
    if (!isSameEntry(entry, row.entry)) {
      row.before = row.entry;
      row.entry = entry;
      // A higher version with the same status causes no event. Such a change gets its earliest possible time.
      row.changedAt = eventAt ?? row.readAt;
    }
    row.readAt = pool.now;
    return row;
  }
}
