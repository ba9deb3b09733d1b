/** A cache of the members that are alive or suspect. Indexes that read from it share one decoded object for each member. */

import { type Listed, MemberIndex, type MemberSource } from "./member-index.ts";

export class LivingMembers<M extends Listed & { readonly state: string }> implements MemberSource<M> {
  readonly changes: MemberSource<M>["changes"];
  readonly #index: MemberIndex<M, M>;

  constructor(source: MemberSource<M>) {
    this.changes = source.changes;
    this.#index = new MemberIndex(source, (one) =>
      one.state === "alive" || one.state === "suspect" ? one : undefined,
    );
  }

  get size(): number {
    return this.#current().size;
  }

  members(): M[] {
    return [...this.#current().values()];
  }

  member(name: string): M | undefined {
    return this.#current().get(name);
  }

  #current(): ReadonlyMap<string, M> {
    this.#index.update();
    return this.#index.values;
  }
}
