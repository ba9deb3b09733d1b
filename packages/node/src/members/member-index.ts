/** An incrementally maintained view of the member list: a value for each member. An update reads only the changed members. */

import { type MemberStatus, presentStatuses } from "@hearsay/serf";
import type { ChangeLog } from "./change-log.ts";

export interface Listed {
  readonly name: string;
  /** Members of a raw memberlist pool have no status. */
  readonly status?: string;
}

export interface MemberSource<M> {
  /** Names each member for which `member` has a new result. */
  readonly changes: Pick<ChangeLog, "version" | "since">;
  /** At least the members with these statuses, in any order. */
  members(statuses: readonly MemberStatus[]): Iterable<M>;
  member(name: string): M | undefined;
}

/** Undefined: the member is not in the index. */
export interface Change<V> {
  readonly name: string;
  readonly before: V | undefined;
  readonly after: V | undefined;
}

export class MemberIndex<M extends Listed, V> {
  readonly #source: MemberSource<M>;
  readonly #valueFor: (member: M) => V | undefined;
  readonly #statuses: readonly MemberStatus[];
  readonly #values = new Map<string, V>();
  #version = -1;

  /**
   * @param valueFor must depend on the member alone. Undefined leaves the member out
   * @param statuses members with another status are left out
   */
  constructor(source: MemberSource<M>, valueFor: (member: M) => V | undefined, statuses = presentStatuses) {
    this.#source = source;
    this.#valueFor = valueFor;
    this.#statuses = statuses;
  }

  /** By name. Empty until the first `update`, which changes this map in place. */
  get values(): ReadonlyMap<string, V> {
    return this.#values;
  }

  get isCurrent(): boolean {
    return this.#version === this.#source.changes.version;
  }

  /** Catches up with the member list. Returns the values that have changed. */
  update(): Change<V>[] {
    const changes: Change<V>[] = [];
    if (this.isCurrent) return changes;
    for (const [name, after] of this.#read()) {
      const before = this.#values.get(name);
      if (after === before) continue;
      if (after === undefined) this.#values.delete(name);
      else this.#values.set(name, after);
      changes.push({ name, before, after });
    }
    this.#version = this.#source.changes.version;
    return changes;
  }

  /** The present values of all members that may have changed. */
  #read(): Map<string, V | undefined> {
    const values = new Map<string, V | undefined>();
    const names = this.#source.changes.since(this.#version);
    if (names) {
      for (const name of names) values.set(name, this.#valueOf(this.#source.member(name)));
    } else {
      for (const name of this.#values.keys()) values.set(name, undefined);
      for (const member of this.#source.members(this.#statuses)) values.set(member.name, this.#valueOf(member));
    }
    return values;
  }

  #valueOf(member: M | undefined): V | undefined {
    if (!member) return undefined;
    const { status = "alive" } = member;
    return this.#statuses.some((wanted) => wanted === status) ? this.#valueFor(member) : undefined;
  }
}
