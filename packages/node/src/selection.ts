/** The members that pass a test, sorted by name. All reads are as of the last `update`. */

import { type Listed, MemberIndex, type MemberSource } from "./members/member-index.ts";
import { type Difference, patchSorted } from "./members/sorted-lists.ts";
import { Candidates } from "./rendezvous.ts";

export class Selection<M extends Listed> {
  readonly #index: MemberIndex<M, M>;
  #members: readonly M[] = [];
  #candidates: Candidates | undefined;

  /** @param passes must depend on the member alone */
  constructor(source: MemberSource<M>, passes: (member: M) => boolean) {
    this.#index = new MemberIndex(source, (member) => (passes(member) ? member : undefined));
  }

  /** An update replaces the array, so a caller may keep it. */
  get members(): readonly M[] {
    return this.#members;
  }

  /** The same object for as long as the names are the same. */
  get candidates(): Candidates {
    this.#candidates ??= new Candidates(this.#members.map(({ name }) => name));
    return this.#candidates;
  }

  get(name: string): M | undefined {
    return this.#index.values.get(name);
  }

  /** Catches up with the member list. Returns undefined if no member has entered or left the selection. */
  update(): Difference | undefined {
    const changes = this.#index.update();
    if (changes.length === 0) return undefined;
    this.#members = patchSorted(this.#members, new Map(changes.map(({ name, after }) => [name, after])));
    const added = changes.filter(({ before }) => !before).map(({ name }) => name);
    const removed = changes.filter(({ after }) => !after).map(({ name }) => name);
    if (added.length + removed.length === 0) return undefined;
    this.#candidates = this.#candidates?.with(added, removed);
    return { added: added.sort(), removed: removed.sort() };
  }
}
