/**
 * The silent failures that may still be the other side of a partition. A failure is outlived, and no longer counts, once more than half
 * of the living and the counted members have replied after its verdict. Losses that follow each other therefore do not add up.
 * All times are monotonic ms, and must be passed in rising order.
 */

export class CountedFailures {
  /** The time of each verdict, oldest first. */
  readonly #verdicts = new Map<string, number>();
  /** The latest reply of each member since the oldest verdict, oldest first. A member's later failure does not undo its reply. */
  readonly #replies = new Map<string, number>();

  /** The time of the verdict by name, oldest first. */
  get verdicts(): ReadonlyMap<string, number> {
    return this.#verdicts;
  }

  /** The time of the oldest verdict. Infinity if no failure counts. */
  get oldestAt(): number {
    return this.#verdicts.values().next().value ?? Number.POSITIVE_INFINITY;
  }

  /** Number of other members that have replied since the oldest verdict. */
  get replyCount(): number {
    return this.#replies.size;
  }

  add(name: string, verdictAt: number): void {
    this.#verdicts.set(name, verdictAt);
  }

  addReply(name: string, at: number): void {
    if (this.#verdicts.size === 0) return;
    this.#replies.delete(name);
    this.#replies.set(name, at);
  }

  /** Forgets a member's failure and its reply, as after its return, its leave or its proven crash. */
  delete(name: string): void {
    this.#replies.delete(name);
    if (!this.#verdicts.delete(name)) return;
    const { oldestAt } = this;
    for (const [member, at] of this.#replies) {
      if (at > oldestAt) break;
      this.#replies.delete(member);
    }
  }

  /**
   * @param living number of living members
   * @param includesSelf whether this node is one of them. It needs no reply
   */
  dropOutlived(living: number, includesSelf: boolean): void {
    for (const name of this.#verdicts.keys()) {
      const reached = this.#replies.size + Number(includesSelf);
      if (2 * reached <= living + this.#verdicts.size) return;
      this.delete(name);
    }
  }
}
