/**
 * The main thread's copy of the worker's evidence log. When the log has too many members, it drops the one with the oldest
 * latest entry, without a message. The copy therefore has the same limit and the same order. The log limits the number of
 * entries of each member.
 */

import { evictOldest } from "@hearsay/core";
import type { WallEvidence } from "../api/api.ts";

/** The same limit as in the log. */
const MAX_NAMES = 4096;

export class EvidenceMirror {
  /** In the order of the latest entry; the first member has the oldest one. */
  readonly #byName = new Map<string, readonly WallEvidence[]>();

  /** Replaces the evidence about a member, oldest first. An empty list removes it. */
  set(name: string, evidence: readonly WallEvidence[]): void {
    const newest = evidence.at(-1);
    if (!newest) {
      this.#byName.delete(name);
      return;
    }
    const held = this.#byName.get(name);
    // A member can change without new evidence, and then keeps its place.
    const same = held && held.length === evidence.length && held.at(-1)!.at === newest.at;
    if (!same) this.#byName.delete(name);
    this.#byName.set(name, evidence);
    evictOldest(this.#byName, MAX_NAMES);
  }

  about(name: string): readonly WallEvidence[] {
    return this.#byName.get(name) ?? [];
  }
}
