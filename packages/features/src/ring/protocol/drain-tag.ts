/** Announces the rings that this node has drained, as a list of their ids in a reserved tag. */
import { drainTag, fits } from "@hearsay/mesh/capabilities";
import type { Extension, ZoneScope } from "@hearsay/mesh/extension";
import type { Tags } from "@hearsay/serf";

export const hasDrained = (tags: Tags, ring: string): boolean => tags[drainTag]?.split(",").includes(ring) === true;

export class DrainTag implements Extension {
  tags: Tags = {};
  readonly #scope: ZoneScope;

  constructor(scope: ZoneScope) {
    this.#scope = scope;
  }

  /** Returns false if the tags have no space for the id. */
  add(ring: string): boolean {
    if (hasDrained(this.tags, ring)) return true;
    const tags = { [drainTag]: this.tags[drainTag] ? `${this.tags[drainTag]},${ring}` : ring };
    if (!fits({ ...this.#scope.serf.local().tags, ...tags })) return false;
    this.tags = tags;
    this.#scope.announce();
    return true;
  }
}
