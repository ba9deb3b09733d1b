/** The members that own keys among those that pass a test. Starting members own keys only while no other member passes. */

import type { Listed, MemberSource } from "../members/member-index.ts";
import type { Candidates } from "./rendezvous.ts";
import { Selection, type SelectionChange } from "./selection.ts";

/** Has the methods of `Selection`. */
export class OwnerSelection<M extends Listed> {
  readonly #serving: Selection<M>;
  readonly #starting: Selection<M>;
  #current: Selection<M>;

  /** Both tests must depend on the member alone. */
  constructor(source: MemberSource<M>, passes: (member: M) => boolean, isStarting: (member: M) => boolean) {
    this.#serving = new Selection(source, (member) => passes(member) && !isStarting(member));
    this.#starting = new Selection(source, (member) => passes(member) && isStarting(member));
    this.#current = this.#serving;
  }

  get candidates(): Candidates {
    return this.#current.candidates;
  }

  get(name: string): M | undefined {
    return this.#current.get(name);
  }

  update(): SelectionChange<M> | undefined {
    const before = this.#current;
    const ofServing = this.#serving.update();
    const isServed = this.#serving.size > 0;
    if (isServed && before === this.#serving) return ofServing;
    const ofStarting = this.#starting.update();
    this.#current = isServed ? this.#serving : this.#starting;
    if (this.#current === before) return ofStarting;
    const previous = (before === this.#serving ? ofServing : ofStarting)?.previous ?? before.members;
    const earlier = new Set(previous.map(({ name }) => name));
    const added = this.candidates.names.filter((name) => !earlier.has(name));
    const removed = [...earlier].filter((name) => !this.get(name));
    return added.length + removed.length > 0 ? { added, removed, previous } : undefined;
  }
}
