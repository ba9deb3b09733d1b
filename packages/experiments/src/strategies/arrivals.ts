/**
 * Phi accrual (φ) over the arrival times of updates about each member: the longer a silence is compared to the usual
 * intervals, the higher is φ. It uses Cassandra's exponential model: φ = t / (μ ln 10), so that φ = 8 is a silence of
 * 18.4 mean intervals. A threshold is meaningful only together with its model: in a normal model the same number means
 * another silence.
 *
 * As in Cassandra, intervals above a cap are not counted, because otherwise each outage would raise the tolerance.
 * Cassandra keeps a window of the last thousand intervals. Here it is a running mean of that weight, because N² windows
 * would take gigabytes. Source: Hayashibara et al. 2004; Cassandra `FailureDetector`.
 */
const window = 1000;
/** Weight of the expected interval in the mean, in measured intervals, until the window is full. */
const priorWeight = 20;

export class Arrivals {
  /** Mean interval between updates about each member: ms. */
  readonly #means: Float64Array;
  readonly #counts: Uint16Array;
  readonly #last: Float64Array;
  readonly #capMs: number;

  /** @param expectedMs initial mean: a few samples alone are too uncertain, and healthy members would be declared dead */
  constructor(members: number, expectedMs: number, capMs: number) {
    this.#means = new Float64Array(members).fill(expectedMs);
    this.#counts = new Uint16Array(members).fill(priorWeight);
    this.#last = new Float64Array(members);
    this.#capMs = capMs;
  }

  /** Treats all members as heard from just now. */
  begin(now: number): void {
    this.#last.fill(now);
  }

  arrived(member: number, now: number): void {
    const interval = now - this.#last[member]!;
    this.#last[member] = now;
    if (interval > this.#capMs) return;
    if (this.#counts[member]! < window) this.#counts[member]!++;
    this.#means[member]! += (interval - this.#means[member]!) / this.#counts[member]!;
  }

  meanMs(member: number): number {
    return this.#means[member]!;
  }

  phi(member: number, now: number): number {
    return (now - this.#last[member]!) / (this.#means[member]! * Math.LN10);
  }
}
