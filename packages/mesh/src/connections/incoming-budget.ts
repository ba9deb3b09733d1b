/**
 * Admission control for the large frames that a node receives at once. A link whose frame exceeds the budget is not read until earlier
 * frames are complete, so TCP slows its sender down. An admitted frame never waits again, which rules out a deadlock.
 */
export class IncomingBudget {
  /** The links that have waited, and are to be read again. The caller empties the list. */
  readonly resumed: number[] = [];
  /** The size of each link's frame, by the link's id. */
  readonly #admitted = new Map<number, number>();
  readonly #waiting = new Map<number, number>();
  #freeBytes: number;

  constructor(bytes: number) {
    this.#freeBytes = bytes;
  }

  isWaiting(id: number): boolean {
    return this.#waiting.size > 0 && this.#waiting.has(id);
  }

  /** A link has begun a frame of this size. */
  begin(id: number, bytes: number): void {
    if (this.#waiting.size === 0 && bytes <= this.#freeBytes) this.#admit(id, bytes);
    else this.#waiting.set(id, bytes);
  }

  /** The link's frame is complete, or the link is closed. */
  end(id: number): void {
    this.#freeBytes += this.#admitted.get(id) ?? 0;
    this.#admitted.delete(id);
    this.#waiting.delete(id);
    for (const [next, bytes] of this.#waiting) {
      if (bytes > this.#freeBytes) break;
      this.#waiting.delete(next);
      this.#admit(next, bytes);
      this.resumed.push(next);
    }
  }

  #admit(id: number, bytes: number): void {
    this.#admitted.set(id, bytes);
    this.#freeBytes -= bytes;
  }
}
