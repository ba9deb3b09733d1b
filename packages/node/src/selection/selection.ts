/** The members that pass a test, sorted by name. All reads are as of the last `update`. */

import type { MemberStatus } from "@hearsay/serf";
import { type Listed, MemberIndex, type MemberSource } from "../members/member-index.ts";
import { type Difference, patchSorted } from "../members/sorted-lists.ts";
import { Candidates } from "./rendezvous.ts";

export interface SelectionChange<M> extends Difference {
  /** The members before the update. */
  readonly previous: readonly M[];
}

export class Selection<M extends Listed> {
  readonly #index: MemberIndex<M, M>;
  #members: readonly M[] = [];
  /** The changes that `#members` lacks. Thousands of changes in a row, such as the process ids at a join, cost one copy. */
  readonly #pending = new Map<string, M | undefined>();
  #candidates: Candidates | undefined;

  /** @param passes must depend on the member alone */
  constructor(source: MemberSource<M>, passes: (member: M) => boolean, statuses?: readonly MemberStatus[]) {
    this.#index = new MemberIndex(source, (member) => (passes(member) ? member : undefined), statuses);
  }

  /** An update replaces the array, so a caller may keep it. */
  get members(): readonly M[] {
    if (this.#pending.size > 0) {
      this.#members = patchSorted(this.#members, this.#pending);
      this.#pending.clear();
    }
    return this.#members;
  }

  /** The same object for as long as the names are the same. */
  get candidates(): Candidates {
    this.#candidates ??= new Candidates(this.members.map(({ name }) => name));
    return this.#candidates;
  }

  get size(): number {
    return this.#index.values.size;
  }

  get(name: string): M | undefined {
    return this.#index.values.get(name);
  }

  /** Catches up with the member list. Returns undefined if no member has entered or left the selection. */
  update(): SelectionChange<M> | undefined {
    const changes = this.#index.update();
    if (changes.length === 0) return undefined;
    const added = changes.filter(({ before }) => !before).map(({ name }) => name);
    const removed = changes.filter(({ after }) => !after).map(({ name }) => name);
    const previous = added.length + removed.length > 0 ? this.members : undefined;
    for (const { name, after } of changes) this.#pending.set(name, after);
    if (!previous) return undefined;
    this.#candidates = this.#candidates?.with(added, removed);
    return { added: added.sort(), removed: removed.sort(), previous };
  }
}
