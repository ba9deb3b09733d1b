/** Computes the progress of an experiment from the steps of its parts. */

import type { Progress, Steps } from "@hearsay/sim/report/experiment";

export class Tracker {
  readonly #total: number;
  #done = 0;

  /** @param total sum of the weights of all parts */
  constructor(total: number) {
    this.#total = total;
  }

  /**
   * Runs one part, and yields the progress after each of its steps.
   * @param expected estimated sum of the steps. Further steps do not add to the progress
   */
  *follow<T>(doing: string, steps: Steps<T>, expected: number, weight = 1): Generator<Progress, T, void> {
    let spent = 0;
    let step = steps.next();
    for (; !step.done; step = steps.next()) {
      spent += step.value;
      const done = this.#done + weight * Math.min(1, spent / expected);
      yield { share: Math.min(1, done / this.#total), doing };
    }
    this.#done += weight;
    return step.value;
  }

  /** Runs `count` parts of the same kind, each with this weight. */
  *repeat<T>(doing: string, count: number, start: (i: number) => Steps<T>, expected: number, weight = 1) {
    const results: T[] = [];
    for (let i = 0; i < count; i++)
      results.push(yield* this.follow(`${doing}, run ${i + 1} of ${count}`, start(i), expected, weight));
    return results;
  }
}
