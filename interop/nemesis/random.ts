/** Random numbers that a seed determines. */
import { createHash } from "node:crypto";

export class Random {
  readonly #seed: string;
  #draws = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  /** From 0 to below 1. */
  fraction(): number {
    const hash = createHash("sha256").update(`${this.#seed} ${this.#draws++}`);
    return hash.digest().readUInt32BE() / 2 ** 32;
  }

  below(limit: number): number {
    return Math.floor(this.fraction() * limit);
  }

  pick<T>(values: readonly T[]): T {
    return values[this.below(values.length)]!;
  }
}
