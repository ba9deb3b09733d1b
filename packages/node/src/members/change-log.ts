/** A bounded log of the names of changed members. Each reader keeps its own position. */

/** Least number of entries that the log keeps. A join or a failure takes two or three. */
export const KEPT_CHANGES = 4096;

export class ChangeLog {
  readonly #names: string[] = [];
  /** Number of entries before `#names`. */
  #dropped = 0;
  readonly #waiting = new Set<() => void>();

  /** Number of all changes so far. */
  get version(): number {
    return this.#dropped + this.#names.length;
  }

  add(name: string): void {
    if (this.#waiting.size > 0) this.#wake();
    if (this.#names.push(name) < 2 * KEPT_CHANGES) return;
    this.#names.splice(0, KEPT_CHANGES);
    this.#dropped += KEPT_CHANGES;
  }

  /** The members that have changed after this version. Undefined if the log does not reach back that far. */
  since(version: number): ReadonlySet<string> | undefined {
    return version >= this.#dropped ? new Set(this.#names.slice(version - this.#dropped)) : undefined;
  }

  /**
   * Calls `wake` once, at the next change. Returns a function that cancels the call.
   * @param wake runs in the middle of the change, so it must not read the member list
   */
  onNext(wake: () => void): () => void {
    this.#waiting.add(wake);
    return () => this.#waiting.delete(wake);
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }
}
