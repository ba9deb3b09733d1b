/**
 * Storage for the tallies of one generation, in two forms: a map while the generation is active, and a packed array,
 * which takes a third of the memory, once it is compacted.
 */

/** The contribution of one generation to one counter. */
export interface Tally {
  /** Sum of all additions, 0 ... 2^53 - 1. Never falls. */
  readonly plus: number;
  /** Sum of all subtractions, 0 ... 2^53 - 1. Never falls. */
  readonly minus: number;
  /** Version of the generation when this tally last changed. */
  readonly version: number;
}

export interface NumberedTally extends Tally {
  /** Number of the counter in its table. */
  readonly counter: number;
}

export interface Tallies {
  readonly size: number;
  get(counter: number): Tally | undefined;
  /** Replaces the counter's tally. */
  set(counter: number, tally: Tally): void;
  /** Removes the tallies of these counters in one pass. Calls `onRemoved` for each. */
  remove(counters: ReadonlySet<number>, onRemoved: (tally: NumberedTally) => void): void;
  /**
   * Tallies with versions above `from`, in ascending order.
   * @param most maximum number of tallies
   */
  since(from: number, most: number): NumberedTally[];
  all(): Iterable<NumberedTally>;
}

/** Map in order of versions: a changed tally moves to the end, so that recent changes are found without sorting. */
export class OpenTallies implements Tallies {
  readonly #map = new Map<number, Tally>();
  #last = 0;
  #sorted = true;

  get size(): number {
    return this.#map.size;
  }

  get(counter: number): Tally | undefined {
    return this.#map.get(counter);
  }

  set(counter: number, tally: Tally): void {
    this.#map.delete(counter);
    this.#map.set(counter, tally);
    // Versions arrive out of order only if tallies are sent again because members differed.
    if (tally.version < this.#last) this.#sorted = false;
    this.#last = Math.max(this.#last, tally.version);
  }

  remove(counters: ReadonlySet<number>, onRemoved: (tally: NumberedTally) => void): void {
    for (const [counter, tally] of this.#map) {
      if (!counters.has(counter)) continue;
      this.#map.delete(counter);
      onRemoved({ counter, ...tally });
    }
  }

  since(from: number, most: number): NumberedTally[] {
    if (!this.#sorted) return oldest(this.all(), from, most);
    const out: NumberedTally[] = [];
    for (const [counter, tally] of this.#map) {
      if (tally.version <= from) continue;
      if (out.length >= most) break;
      out.push({ counter, ...tally });
    }
    return out;
  }

  *all(): Generator<NumberedTally> {
    for (const [counter, tally] of this.#map) yield { counter, ...tally };
  }
}

/** Numbers in a tally: counter, plus, minus, version. */
const stride = 4;

/** Array sorted by counter, 32 bytes for each tally. It may still grow, if a writer that was given up returns. */
export class PackedTallies implements Tallies {
  #numbers: Float64Array;
  #size: number;

  constructor(tallies: Tallies) {
    const sorted = [...tallies.all()].sort((a, b) => a.counter - b.counter);
    this.#numbers = new Float64Array(sorted.length * stride);
    this.#size = sorted.length;
    sorted.forEach(({ counter, plus, minus, version }, i) => {
      this.#numbers.set([counter, plus, minus, version], i * stride);
    });
  }

  get size(): number {
    return this.#size;
  }

  get(counter: number): Tally | undefined {
    const at = this.#place(counter);
    return at < this.#size && this.#numbers[at * stride] === counter ? this.#at(at) : undefined;
  }

  set(counter: number, { plus, minus, version }: Tally): void {
    const at = this.#place(counter);
    if (at >= this.#size || this.#numbers[at * stride] !== counter) this.#open(at);
    this.#numbers.set([counter, plus, minus, version], at * stride);
  }

  remove(counters: ReadonlySet<number>, onRemoved: (tally: NumberedTally) => void): void {
    let kept = 0;
    for (let i = 0; i < this.#size; i++) {
      if (counters.has(this.#numbers[i * stride]!)) onRemoved(this.#at(i));
      else this.#numbers.copyWithin(kept++ * stride, i * stride, (i + 1) * stride);
    }
    this.#size = kept;
  }

  since(from: number, most: number): NumberedTally[] {
    return oldest(this.all(), from, most);
  }

  *all(): Generator<NumberedTally> {
    for (let i = 0; i < this.#size; i++) yield this.#at(i);
  }

  #at(i: number): NumberedTally {
    const [counter, plus, minus, version] = this.#numbers.subarray(i * stride, (i + 1) * stride);
    return { counter: counter!, plus: plus!, minus: minus!, version: version! };
  }

  /** Index of the counter, or where it would be inserted. */
  #place(counter: number): number {
    let low = 0;
    let high = this.#size;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#numbers[middle * stride]! < counter) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #open(at: number): void {
    if ((this.#size + 1) * stride > this.#numbers.length) {
      const numbers = new Float64Array((this.#size + 4 + (this.#size >> 3)) * stride);
      numbers.set(this.#numbers);
      this.#numbers = numbers;
    }
    this.#numbers.copyWithin((at + 1) * stride, at * stride, this.#size * stride);
    this.#size++;
  }
}

function oldest(tallies: Iterable<NumberedTally>, from: number, most: number): NumberedTally[] {
  return [...tallies]
    .filter(({ version }) => version > from)
    .sort((a, b) => a.version - b.version)
    .slice(0, most);
}
