/**
 * The failed members that no new member has replaced. A node cannot tell a crash from a partition. While they are at least half of the pool, it
 * assumes a partition. A process that has started during the partition knows no failed member, so it cannot assume one.
 */
export class LostMembers {
  /** The earliest loss first. */
  readonly #names = new Set<string>();
  /** Number of members that have left during a loss. Their successors replace no failed member. */
  #vacancies = 0;
  readonly #isFailed: (name: string) => boolean;

  constructor(isFailed: (name: string) => boolean) {
    this.#isFailed = isFailed;
  }

  /** A living member has failed or left. */
  onGone(name: string): void {
    if (this.#isFailed(name)) this.#names.add(name);
    else if (this.#vacancies < this.#names.size) this.#vacancies++;
  }

  /** A member has returned, or a new one takes the place of the earliest loss. */
  onLiving(name: string): void {
    if (this.#names.delete(name)) return;
    const earliest = this.#earliest();
    if (earliest === undefined) this.#vacancies = 0;
    else if (this.#vacancies > 0) this.#vacancies--;
    else this.#names.delete(earliest);
  }

  /**
   * The number of members that are assumed to run behind a partition.
   * @param living number of living members, this node included
   */
  hidden(living: number): number {
    if (this.#names.size >= living) this.#prune();
    return this.#names.size >= living ? this.#names.size : 0;
  }

  /** Prunes only up to the earliest failed member, so that a newcomer costs no scan of all losses. */
  #earliest(): string | undefined {
    for (const name of this.#names) {
      if (this.#isFailed(name)) return name;
      this.#names.delete(name);
    }
    return undefined;
  }

  /** No event reports that `forceLeave` has removed a failed member. */
  #prune(): void {
    for (const name of this.#names) if (!this.#isFailed(name)) this.#names.delete(name);
  }
}
