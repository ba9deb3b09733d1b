/**
 * Serf's member table: the status of every known member, and the lists of failed and left members. It keeps those for hours
 * after the failure detector has forgotten them, with their last known data. The data of live members is in the detector's
 * table. The rules for changes are in `membership.ts`.
 *
 * Stored in columns indexed by the name's number: at most seventeen bytes for each member.
 */
import type { MemberView, NameTable } from "@hearsay/core";

/** The names of the statuses, indexed by their number on the wire. */
export const statusNames = ["none", "alive", "leaving", "left", "failed"] as const;
export type MemberStatus = (typeof statusNames)[number];

export const Status = { none: 0, alive: 1, leaving: 2, left: 3, failed: 4 } as const;
export type Status = (typeof Status)[keyof typeof Status];

/** The statuses of members that have neither failed nor left. */
export const presentStatuses: readonly MemberStatus[] = ["alive", "leaving"];

/** A failed or left member: the time of that change, and its last known data. */
export interface Gone {
  /**
   * ms: when the member failed or left. A failed member that is declared left later keeps the time of its failure, so that the
   * late declaration does not delay its removal.
   */
  readonly at: number;
  readonly last: MemberView;
}

export class SerfMembers {
  readonly names: NameTable;
  #statuses = new Uint8Array(16);
  /** Undefined while all are 0, as in a pool that starts complete. */
  #statusLTimes: Float64Array<ArrayBuffer> | undefined;
  #since = new Float64Array(16);
  /** Failed members by number, oldest first. */
  readonly failed = new Map<number, Gone>();
  /** Left members by number, in the order in which they were declared left. */
  readonly left = new Map<number, Gone>();
  /** The left members that had failed before. Only their times are out of order in `left`. */
  readonly backdated = new Map<number, Gone>();
  #length = 0;
  /** See `Serf.watchMembers`. */
  onChange: ((name: string) => void) | undefined;

  constructor(names: NameTable) {
    this.names = names;
  }

  /** Number of known members of any status. */
  get length(): number {
    return this.#length;
  }

  /** The number of a member in this table, or -1. */
  find(name: string): number {
    const id = this.names.find(name);
    return id >= 0 && this.status(id) !== Status.none ? id : -1;
  }

  /** The numbers of the members with these statuses, in ascending order. Default: all members. */
  ids(statuses: readonly MemberStatus[] = statusNames.slice(1)): number[] {
    const ids: number[] = [];
    for (const name of statuses)
      for (let id = -1; (id = this.#statuses.indexOf(Status[name], id + 1)) >= 0; ) ids.push(id);
    return ids.sort((a, b) => a - b);
  }

  status(id: number): Status {
    return (this.#statuses[id] ?? Status.none) as Status;
  }

  statusLTime(id: number): number {
    return this.#statusLTimes?.[id] ?? 0;
  }

  /** ms: when the member's status last changed. */
  since(id: number): number {
    return this.#since[id]!;
  }

  gone(id: number): Gone | undefined {
    return this.failed.get(id) ?? this.left.get(id);
  }

  add(name: string, statusLTime: number, now: number): number {
    const id = this.names.acquire(name);
    this.#reserve(id + 1);
    this.#statuses[id] = Status.alive;
    this.setStatusLTime(id, statusLTime);
    this.#since[id] = now;
    this.#length++;
    this.onChange?.(name);
    return id;
  }

  /** Removes a member of any status. */
  remove(id: number): void {
    this.failed.delete(id);
    this.left.delete(id);
    this.backdated.delete(id);
    this.#statuses[id] = Status.none;
    this.#length--;
    this.onChange?.(this.names.nameOf(id));
    this.names.release(id);
  }

  setStatusLTime(id: number, time: number): void {
    if (time !== 0) this.#statusLTimes ??= new Float64Array(this.#statuses.length);
    if (this.#statusLTimes) this.#statusLTimes[id] = time;
  }

  /** Sets a member alive or leaving, and removes it from both lists. */
  setPresent(id: number, status: typeof Status.alive | typeof Status.leaving, now: number): void {
    this.failed.delete(id);
    this.left.delete(id);
    this.backdated.delete(id);
    this.#setStatus(id, status, now);
  }

  /** Sets a member failed or left, and moves it to that list. */
  setGone(id: number, status: typeof Status.failed | typeof Status.left, gone: Gone, now: number): void {
    (status === Status.left ? this.failed : this.left).delete(id);
    (status === Status.left ? this.left : this.failed).set(id, gone);
    if (status === Status.left && gone.at < now) this.backdated.set(id, gone);
    this.#setStatus(id, status, now);
  }

  #setStatus(id: number, status: Status, now: number): void {
    this.onChange?.(this.names.nameOf(id));
    if (this.#statuses[id] !== status) this.#since[id] = now;
    this.#statuses[id] = status;
  }

  #reserve(size: number): void {
    if (size <= this.#statuses.length) return;
    // Most pools are complete soon: then the columns have the right size at once.
    const capacity = Math.max(size, this.names.length, Math.ceil(1.25 * this.#statuses.length));
    const statuses = new Uint8Array(capacity);
    statuses.set(this.#statuses);
    this.#statuses = statuses;
    if (this.#statusLTimes) this.#statusLTimes = grown(this.#statusLTimes, capacity);
    this.#since = grown(this.#since, capacity);
  }
}

function grown(old: Float64Array, capacity: number): Float64Array<ArrayBuffer> {
  const larger = new Float64Array(capacity);
  larger.set(old);
  return larger;
}
