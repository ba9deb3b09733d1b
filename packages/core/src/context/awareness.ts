/**
 * Local health score of this process (Lifeguard section IV-A, LHA-Probe; memberlist awareness.go). 0 is healthy. Failed probes
 * and refutations raise the score, successful probes lower it. Each point lengthens a probe by one probe interval, so that a
 * slow process does not suspect healthy members.
 */
export class Awareness {
  #score = 0;
  readonly #max: number;

  /** @param maxMult the highest score is `maxMult - 1` */
  constructor(maxMult: number) {
    this.#max = Math.max(0, maxMult - 1);
  }

  get score(): number {
    return this.#score;
  }

  /** Adds `delta` and keeps the score within its range. */
  apply(delta: number): void {
    this.#score = Math.min(this.#max, Math.max(0, this.#score + delta));
  }

  scale(ms: number): number {
    return ms * (this.#score + 1);
  }
}
