/** Storage for the tallies of one generation. */

/** The contribution of one generation to one counter. */
export interface Counts {
  /** Sum of all additions, 0 ... 2^53 - 1. Never falls. */
  readonly plus: number;
  /** Sum of all subtractions, 0 ... 2^53 - 1. Never falls. */
  readonly minus: number;
}

export const noCounts: Counts = { plus: 0, minus: 0 };

export interface Tally extends Counts {
  /** Version of the generation when this tally last changed. */
  readonly version: number;
}

export interface NumberedTally extends Tally {
  /** Number of the counter in its table. */
  readonly counter: number;
}

/** Numbers in a tally: counter, plus, minus, version. */
const stride = 4;

/** One array, sorted by counter: 32 bytes for each tally. A typed array would cost 200 more bytes for each generation. */
export class Tallies {
  #numbers: number[] = [];

  get size(): number {
    return this.#numbers.length / stride;
  }

  get(counter: number): Tally | undefined {
    const at = this.#place(counter);
    return at < this.#numbers.length && this.#numbers[at] === counter ? this.#at(at) : undefined;
  }

  /** Replaces the counter's tally. */
  set(counter: number, { plus, minus, version }: Tally): void {
    const at = this.#place(counter);
    if (at === this.#numbers.length) this.#numbers.push(counter, plus, minus, version);
    else this.#numbers.splice(at, this.#numbers[at] === counter ? stride : 0, counter, plus, minus, version);
  }

  /** Removes the tallies of these counters in one pass. Calls `onRemoved` for each. */
  remove(counters: ReadonlySet<number>, onRemoved: (tally: NumberedTally) => void): void {
    const numbers = this.#numbers;
    let kept = 0;
    for (let at = 0; at < numbers.length; at += stride) {
      if (counters.has(numbers[at]!)) onRemoved(this.#at(at));
      else for (let i = 0; i < stride; i++) numbers[kept++] = numbers[at + i]!;
    }
    numbers.length = kept;
  }

  /** Frees the spare capacity of the array. */
  trim(): void {
    this.#numbers = this.#numbers.slice();
  }

  /**
   * Tallies with versions above `from`, in ascending order.
   * @param most maximum number of tallies
   */
  since(from: number, most: number): NumberedTally[] {
    const found: NumberedTally[] = [];
    for (let at = 0; at < this.#numbers.length; at += stride)
      if (this.#numbers[at + 3]! > from) found.push(this.#at(at));
    return found.sort((a, b) => a.version - b.version).slice(0, most);
  }

  *all(): Iterable<NumberedTally> {
    for (let at = 0; at < this.#numbers.length; at += stride) yield this.#at(at);
  }

  #at(at: number): NumberedTally {
    const numbers = this.#numbers;
    return { counter: numbers[at]!, plus: numbers[at + 1]!, minus: numbers[at + 2]!, version: numbers[at + 3]! };
  }

  /** Index of the counter, or where it would be inserted. */
  #place(counter: number): number {
    let low = 0;
    let high = this.size;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#numbers[middle * stride]! < counter) low = middle + 1;
      else high = middle;
    }
    return low * stride;
  }
}
