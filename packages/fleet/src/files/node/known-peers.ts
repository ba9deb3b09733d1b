/** The members that have recently exchanged chunks of a file with this node. Others learn of them by its replies. */

/** Members without contact for this time are removed: ms. */
const keptMs = 10 * 60_000;
const maxPeers = 64;

export class KnownPeers {
  /** Time of the last contact, the oldest first. */
  readonly #seenAt = new Map<string, number>();

  note(name: string, now: number): void {
    this.#seenAt.delete(name);
    this.#seenAt.set(name, now);
    for (const [oldest, seenAt] of this.#seenAt) {
      if (this.#seenAt.size <= maxPeers && now - seenAt < keptMs) break;
      this.#seenAt.delete(oldest);
    }
  }

  get size(): number {
    return this.#seenAt.size;
  }

  /** The latest ones first, without this member. */
  others(name: string): string[] {
    return [...this.#seenAt.keys()].filter((other) => other !== name).reverse();
  }
}
