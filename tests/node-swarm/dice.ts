/** The random choices of a seed. */
import { createHash } from "node:crypto";

export class Dice {
  readonly #seed: number;
  #throws = 0;

  constructor(seed: number) {
    this.#seed = seed;
  }

  below(limit: number): number {
    return (
      createHash("sha256")
        .update(`${this.#seed} ${this.#throws++}`)
        .digest()
        .readUInt32BE() % limit
    );
  }

  chance(percent: number): boolean {
    return this.below(100) < percent;
  }

  pick<const T>(values: readonly T[]): T {
    return values[this.below(values.length)]!;
  }

  /** A subset that is not empty. */
  some<T>(values: readonly T[], percent: number): T[] {
    const chosen = values.filter(() => this.chance(percent));
    return chosen.length > 0 ? chosen : [this.pick(values)];
  }
}
