/**
 * Sliding windows with the latest heartbeat intervals of many members, stored in columns: for each member a ring buffer
 * of 4-byte integers, with its sum and sum of squares. Intervals are counted in eighths of a millisecond, at most 2^22
 * of them, and a ring holds at most 512. So both sums are integers below 2^53 and stay exact, without accumulated
 * rounding errors.
 */

const perMs = 8;

/** Columns without rows. Shared, because most nodes never receive a heartbeat. */
export const empty = {
  u8: new Uint8Array(0),
  u16: new Uint16Array(0),
  u32: new Uint32Array(0),
  f32: new Float32Array(0),
  f64: new Float64Array(0),
};

export class IntervalWindows {
  readonly #length: number;
  #intervals = empty.u32;
  #sums = empty.f64;
  #squares = empty.f64;
  #counts = empty.u16;
  #heads = empty.u16;

  /** @param length intervals kept in each row, 1 ... 512 */
  constructor(length: number) {
    this.#length = length;
  }

  /** Grows the columns to this many rows. Existing rows are kept. */
  grow(rows: number): void {
    this.#intervals = copied(new Uint32Array(rows * this.#length), this.#intervals);
    this.#sums = copied(new Float64Array(rows), this.#sums);
    this.#squares = copied(new Float64Array(rows), this.#squares);
    this.#counts = copied(new Uint16Array(rows), this.#counts);
    this.#heads = copied(new Uint16Array(rows), this.#heads);
  }

  clear(row: number): void {
    this.#sums[row] = 0;
    this.#squares[row] = 0;
    this.#counts[row] = 0;
    this.#heads[row] = 0;
  }

  /**
   * Adds an interval. If the row is full, the oldest interval is evicted.
   * @param ms 0 ... 524,287; rounded to an eighth
   */
  push(row: number, ms: number): void {
    const head = this.#heads[row]!;
    const at = row * this.#length + head;
    if (this.#counts[row] === this.#length) {
      const oldest = this.#intervals[at]!;
      this.#sums[row]! -= oldest;
      this.#squares[row]! -= oldest * oldest;
    } else this.#counts[row]!++;
    const interval = Math.round(ms * perMs);
    this.#intervals[at] = interval;
    this.#sums[row]! += interval;
    this.#squares[row]! += interval * interval;
    this.#heads[row] = head + 1 === this.#length ? 0 : head + 1;
  }

  count(row: number): number {
    return this.#counts[row]!;
  }

  /** Mean in ms; 0 for an empty row. */
  mean(row: number): number {
    return this.#sums[row]! / Math.max(1, this.#counts[row]!) / perMs;
  }

  /** Population standard deviation in ms; 0 for an empty row. */
  deviation(row: number): number {
    const count = Math.max(1, this.#counts[row]!);
    const mean = this.#sums[row]! / count;
    return Math.sqrt(Math.max(0, this.#squares[row]! / count - mean * mean)) / perMs;
  }

  /** Memory for one row: bytes. */
  get rowBytes(): number {
    return this.#length * 4 + 20;
  }
}

function copied<T extends Uint32Array | Float64Array | Uint16Array>(to: T, from: T): T {
  to.set(from);
  return to;
}
