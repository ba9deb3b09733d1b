/** A bounded log of the names of changed members. Each reader keeps its own position, so the log knows no readers. */

/** Least number of entries that the log keeps. A join or a failure takes two or three. */
export const KEPT_CHANGES = 4096;

export class ChangeLog {
  readonly #names: string[] = [];
  /** Number of entries before `#names`. */
  #dropped = 0;

  /** Number of all changes so far. */
  get version(): number {
    return this.#dropped + this.#names.length;
  }

  add(name: string): void {
    if (this.#names.push(name) < 2 * KEPT_CHANGES) return;
    this.#names.splice(0, KEPT_CHANGES);
    this.#dropped += KEPT_CHANGES;
  }

  /** The members that have changed after this version. Undefined if the log does not reach back that far. */
  since(version: number): ReadonlySet<string> | undefined {
    return version >= this.#dropped ? new Set(this.#names.slice(version - this.#dropped)) : undefined;
  }
}
