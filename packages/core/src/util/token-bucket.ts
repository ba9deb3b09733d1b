/**
 * Token bucket: limits a rate per second, with a burst. Callers pass the time.
 *
 * For work that peers cause, each peer may take as many tokens in a second as are left ("dynamic threshold", Choudhury and Hahne,
 * 1998). So a peer that asks for too much work leaves half of a full bucket to the others.
 */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  /** ms: when `#tokens` was last updated. */
  #at = 0;
  /** Tokens that each peer has taken since `#secondAt`, by address. At most as many peers as there are tokens. */
  #taken: Map<string, number> | undefined;
  #secondAt = 0;

  /** The bucket starts full. */
  constructor(perSecond: number, burst: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
  }

  /** Number of tokens available now. */
  available(now: number): number {
    if (now > this.#at) {
      this.#tokens = Math.min(this.#burst, this.#tokens + ((now - this.#at) * this.#perSecond) / 1000);
      this.#at = now;
    }
    return this.#tokens;
  }

  /** Takes a token. Returns false if none is available. */
  take(now: number): boolean {
    if (this.available(now) < 1) return false;
    this.#tokens--;
    return true;
  }

  /**
   * Takes a token for work that a peer causes. Returns false if none is available, or if the peer has taken its share.
   * @param peer its address. Undefined if this node itself causes the work
   */
  takeFor(peer: string | undefined, now: number): boolean {
    if (peer === undefined) return this.take(now);
    if (!this.#taken || now - this.#secondAt >= 1000) {
      this.#taken = new Map();
      this.#secondAt = now;
    }
    const taken = this.#taken.get(peer) ?? 0;
    if (taken >= this.available(now) || !this.take(now)) return false;
    this.#taken.set(peer, taken + 1);
    return true;
  }

  /** Takes `count` tokens, or all if there are fewer. */
  spend(count: number, now: number): void {
    this.#tokens = Math.max(0, this.available(now) - count);
  }
}
