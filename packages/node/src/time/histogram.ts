/** A histogram of durations: the number of observations in each bucket, and their sum. */

/** Upper limits of the buckets: ms, ascending. Observations above the last one are in a bucket of their own. */
export const histogramLimits = {
  probeRtt: [0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500],
  loopDelay: [5, 10, 25, 50, 100, 250, 500, 1000, 2500],
  beaconDelay: [10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000],
} as const satisfies Readonly<Record<string, readonly number[]>>;

export type HistogramName = keyof typeof histogramLimits;

export const histogramNames = Object.keys(histogramLimits) as HistogramName[];

export interface HistogramValues {
  /** Observations in each bucket; the last number is for those above all limits. */
  readonly counts: ArrayLike<number>;
  readonly sumMs: number;
}

export class Histogram implements HistogramValues {
  readonly counts: number[];
  sumMs = 0;
  readonly #limits: readonly number[];

  constructor(limits: readonly number[]) {
    this.#limits = limits;
    this.counts = new Array<number>(this.#limits.length + 1).fill(0);
  }

  observe(ms: number): void {
    const limits = this.#limits;
    let bucket = 0;
    while (bucket < limits.length && ms > limits[bucket]!) bucket++;
    this.counts[bucket]!++;
    this.sumMs += ms;
  }
}
