/** The members that own keys: the serving ones, or else those that are the last resort. */

import type { Listed, MemberSource } from "../members/member-index.ts";
import type { OwnerRole } from "./owner-rule.ts";
import type { Candidates } from "./rendezvous.ts";
import { Selection, type SelectionChange } from "./selection.ts";

/** Has the methods of `Selection`. */
export class OwnerSelection<M extends Listed> {
  readonly #serving: Selection<M>;
  readonly #lastResort: Selection<M>;
  #current: Selection<M>;

  /** @param roleOf must depend on the member alone */
  constructor(living: MemberSource<M>, roleOf: (member: M) => OwnerRole) {
    this.#serving = new Selection(living, (member) => roleOf(member) === "serving");
    this.#lastResort = new Selection(living, (member) => roleOf(member) === "last-resort");
    this.#current = this.#serving;
  }

  get members(): readonly M[] {
    return this.#current.members;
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
    const ofLastResort = this.#lastResort.update();
    this.#current = isServed ? this.#serving : this.#lastResort;
    if (this.#current === before) return ofLastResort;
    const previous = (before === this.#serving ? ofServing : ofLastResort)?.previous ?? before.members;
    const earlier = new Set(previous.map(({ name }) => name));
    const added = this.candidates.names.filter((name) => !earlier.has(name));
    const removed = [...earlier].filter((name) => !this.get(name));
    return added.length + removed.length > 0 ? { added, removed, previous } : undefined;
  }
}
