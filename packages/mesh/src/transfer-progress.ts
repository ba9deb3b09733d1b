/** Notes when a fetch or a handoff of replicated data has last made progress, so that a slow transfer is not taken for a failed one. */
import type { HeldData } from "./extension.ts";

export class TransferProgress {
  readonly #data: readonly HeldData[];
  #seen: number;
  #latestAt = Number.NEGATIVE_INFINITY;

  constructor(data: readonly HeldData[]) {
    this.#data = data;
    this.#seen = this.#sum();
  }

  /** The time of the latest call that found progress: ms. */
  latestAt(now: number): number {
    const sum = this.#sum();
    if (sum > this.#seen) this.#latestAt = now;
    this.#seen = sum;
    return this.#latestAt;
  }

  #sum(): number {
    return this.#data.reduce((sum, { progress = 0 }) => sum + progress, 0);
  }
}
