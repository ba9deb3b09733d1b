/**
 * Quantile sketch: a distribution in a bounded number of buckets, whose quantiles have a bounded relative error
 * (DDSketch). Bucket i holds the values in (g^(i-1), g^i], so that each value is within `relativeError` of the bucket's
 * middle. When there are too many buckets, each pair of neighbours is merged: g is squared, and the error about
 * doubles, uniformly for all quantiles (UDDSketch).
 *
 * Weights may be any number, so that sketches can be averaged as well as added. The final buckets depend on all values
 * added, but not on their order: merging is commutative and associative, exactly so for integer weights.
 * Sources: Masson, Rim, Lee, DDSketch, 2019; Epicoco et al., UDDSketch, 2020, for the uniform collapse.
 */

/** Contents of a sketch, as in messages. Keys ascend. */
export interface Buckets {
  /** Number of times that neighbouring buckets were merged. */
  readonly level: number;
  /**
   * 0 for the value zero; otherwise the bucket's index plus `keyOffset`, negated for negative values. So keys have the
   * order of the values.
   */
  readonly keys: readonly number[];
  readonly weights: readonly number[];
}

export const keyOffset = 2 ** 20;
/** At this level five buckets cover all numbers. */
export const maxLevel = 20;
/** Values closer to zero count as zero. */
const leastValue = 1e-300;
/** ln g at level 0, for an error of 1 %. The same for all sketches; otherwise they could not be merged. */
const lnGamma = 2 * Math.atanh(0.01);

export class Sketch implements Buckets {
  readonly maxBuckets: number;
  level = 0;
  /** Replaced, never modified, so that copies can share it. */
  keys: readonly number[] = [];
  weights: readonly number[] = [];

  /**
   * @param maxBuckets 8 ... 255. 96 buckets cover values over a factor of 6.8 with an error of 1 %, over 46 with 2 %
   * and over 2,100 with 4 %.
   */
  constructor(maxBuckets = 96) {
    if (!(maxBuckets >= 8 && maxBuckets <= 255))
      throw new RangeError(`sketch: maxBuckets must be from 8 to 255, received ${maxBuckets}`);
    this.maxBuckets = maxBuckets;
  }

  /** @param value any finite number */
  add(value: number, weight = 1): void {
    if (!Number.isFinite(value)) throw new RangeError(`sketch: the value must be a finite number, received ${value}`);
    this.merge({ level: 0, keys: [keyOf(value)], weights: [weight] });
  }

  /** Adds the weights of another sketch, which is not modified. */
  merge(other: Buckets): void {
    const theirs = this.#level(other);
    const sum = union(this, theirs, (a, b) => a + b);
    this.keys = sum.keys;
    this.weights = sum.weights;
    while (this.keys.length > this.maxBuckets && this.level < maxLevel) this.#collapse();
  }

  /**
   * Averages two sketches. Moves this one half way to the other, and returns the difference that the other must `merge`
   * to reach the mean as well. The difference is rounded to 4-byte floats, and exactly the rounded value is subtracted
   * here, so the total weight is preserved.
   */
  averageWith(other: Buckets): Buckets {
    const halfDifference = () => union(this, this.#level(other), (ours, their) => Math.fround((ours - their) / 2));
    let difference = halfDifference();
    while (difference.keys.length > this.maxBuckets) {
      this.#collapse();
      difference = halfDifference();
    }
    const left = union(this, { level: this.level, ...difference }, (ours, taken) => ours - taken);
    this.keys = left.keys;
    this.weights = left.weights;
    return { level: this.level, ...difference };
  }

  /** Relative error of quantiles, determined by the width of the buckets. */
  get relativeError(): number {
    return Math.tanh((lnGamma * 2 ** this.level) / 2);
  }

  /**
   * Undefined if the sketch is empty.
   * @param q 0 ... 1
   */
  quantile(q: number): number | undefined {
    // During averaging, weights may be slightly negative. Ignore those.
    const total = this.weights.reduce((sum, weight) => sum + Math.max(0, weight), 0);
    if (!(total > 0)) return undefined;
    const rank = Math.min(Math.max(q, 0), 1) * total;
    let seen = 0;
    let last = 0;
    for (let i = 0; i < this.keys.length; i++) {
      if (!(this.weights[i]! > 0)) continue;
      seen += this.weights[i]!;
      last = this.keys[i]!;
      // Rounding may leave the sum slightly below the total.
      if (seen >= rank * (1 - 1e-12)) break;
    }
    return middleOf(last, this.level);
  }

  /** A sketch with these buckets, which later changes of their owner do not affect. */
  static of({ level, keys, weights }: Buckets, maxBuckets?: number): Sketch {
    return Object.assign(new Sketch(maxBuckets), { level, keys, weights });
  }

  /** Brings both sketches to the coarser of the two levels. */
  #level(other: Buckets): Buckets {
    while (this.level < other.level) this.#collapse();
    let theirs = other;
    while (theirs.level < this.level) theirs = collapsed(theirs);
    return theirs;
  }

  #collapse(): void {
    const coarser = collapsed(this);
    this.level = coarser.level;
    this.keys = coarser.keys;
    this.weights = coarser.weights;
  }
}

function keyOf(value: number): number {
  const size = Math.abs(value);
  if (size < leastValue) return 0;
  const key = Math.ceil(Math.log(size) / lnGamma) + keyOffset;
  return value < 0 ? -key : key;
}

function middleOf(key: number, level: number): number {
  if (key === 0) return 0;
  const ln = lnGamma * 2 ** level;
  const index = Math.abs(key) - keyOffset;
  // 2 g^i / (g + 1), computed with logarithms, since g itself may overflow.
  const value = Math.exp(Math.LN2 + (index - 1) * ln - Math.log1p(Math.exp(-ln)));
  return key < 0 ? -value : value;
}

function collapsed({ level, keys, weights }: Buckets): { level: number; keys: number[]; weights: number[] } {
  const out = { level: level + 1, keys: [] as number[], weights: [] as number[] };
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    const joined = key === 0 ? 0 : Math.sign(key) * (Math.ceil((Math.abs(key) - keyOffset) / 2) + keyOffset);
    const last = out.keys.length - 1;
    if (last >= 0 && out.keys[last] === joined) out.weights[last]! += weights[i]!;
    else {
      out.keys.push(joined);
      out.weights.push(weights[i]!);
    }
  }
  return out;
}

/** Combines the weights of two sketches of the same level, key by key. Missing keys have weight 0. */
function union(
  a: Buckets,
  b: Buckets,
  combine: (a: number, b: number) => number,
): { keys: number[]; weights: number[] } {
  const keys: number[] = [];
  const weights: number[] = [];
  let i = 0;
  let j = 0;
  while (i < a.keys.length || j < b.keys.length) {
    const left = i < a.keys.length ? a.keys[i]! : Number.POSITIVE_INFINITY;
    const right = j < b.keys.length ? b.keys[j]! : Number.POSITIVE_INFINITY;
    keys.push(Math.min(left, right));
    weights.push(combine(left <= right ? a.weights[i++]! : 0, right <= left ? b.weights[j++]! : 0));
  }
  return { keys, weights };
}
