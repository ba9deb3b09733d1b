/**
 * Tracks from where on no peer is known to hold a node's writes. A position is a version or the time of a stamp.
 *
 * Writes are settled when a peer shows equal data. In a busy pool the data is never equal, so they are also settled after three rounds of
 * anti-entropy. Only rounds with a message from a peer count: a partition or a blocked event loop settles nothing.
 */

/** More rounds make an exit repeat more writes that peers have, and fewer rounds risk writes that are still spreading. */
const settlingRounds = 3;
/** Shortest round: ms. The value is the default interval of anti-entropy. */
const roundMs = 1000;
/** As many as get every packet of an exit (`exit-queue.ts`). */
const maxPartners = 3;

export class UnsettledWrites {
  /**
   * The peers of the latest exchanges, latest first. They were alive a moment ago, and hold the settled writes, without which a receiver
   * refuses later versions.
   */
  partners: readonly string[] = [];
  /** The lowest position that was written in each round, latest round first. */
  readonly #rounds = Array<number>(settlingRounds).fill(Number.POSITIVE_INFINITY);
  #roundEndsAt = 0;

  /** The lowest position of an unsettled write. Undefined: all writes are settled. */
  get from(): number | undefined {
    const lowest = Math.min(...this.#rounds);
    return Number.isFinite(lowest) ? lowest : undefined;
  }

  onWrite(position: number): void {
    this.#rounds[0] = Math.min(this.#rounds[0]!, position);
  }

  /** A peer has compared its data with this node's. `now`: monotonic ms. */
  onExchange(peer: string, isEqual: boolean, now: number): void {
    if (this.partners[0] !== peer)
      this.partners = [peer, ...this.partners.filter((other) => other !== peer)].slice(0, maxPartners);
    if (isEqual) this.#rounds.fill(Number.POSITIVE_INFINITY);
    if (now < this.#roundEndsAt) return;
    this.#roundEndsAt = now + roundMs;
    this.#rounds.pop();
    this.#rounds.unshift(Number.POSITIVE_INFINITY);
  }
}
