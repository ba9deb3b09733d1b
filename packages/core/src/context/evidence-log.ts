/**
 * Evidence log: the latest observations about each member, which explain its state. The number of entries per member and the
 * number of members are limited. Beyond the limit, the member whose newest entry is oldest is evicted.
 */

import type { Evidence } from "../model/evidence.ts";
import { setNewest } from "../util/bounded.ts";

/** Most members in the log. */
const maxNames = 4096;

export class EvidenceLog {
  /** Ordered by newest entry; the first member has been quiet for longest. */
  readonly #byName = new Map<string, Evidence[]>();
  readonly #entriesPerName: number;

  /** @param entriesPerName entries kept for each member, at least 1 */
  constructor(entriesPerName = 64) {
    this.#entriesPerName = entriesPerName;
  }

  add(name: string, evidence: Evidence): void {
    const list = this.#byName.get(name) ?? [];
    setNewest(this.#byName, name, list, maxNames);
    list.push(evidence);
    if (list.length > this.#entriesPerName) list.shift();
  }

  /** Copy of the entries about a member, oldest first; empty if there are none. */
  about(name: string): readonly Evidence[] {
    return this.#byName.get(name)?.slice() ?? [];
  }
}
