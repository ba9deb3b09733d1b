/**
 * One member's partial aggregate: the numbers that gossip averages. Each number starts with the member's own
 * contribution (its value, the square of its value, 1 in the bucket of its value), and each exchange moves the numbers
 * of two members to their mean. So all members converge to the mean over all. Push-sum also averages a weight. Here
 * each member would start with weight 1, and exchanges would leave it at 1, so it is omitted. A member that dies
 * therefore removes only its own part.
 *
 * The number of members is counted by averaging as well. A count initiator starts with mass 1 and all others with 0, so
 * each member ends with 1/n. Several initiators are chosen at random, and the result is the median of their counts, so
 * that an initiator that crashes early spoils only its own count. In addition, each member draws exponential random
 * samples, and gossip spreads the minimum of each. The count estimated from the minima is rough, but does not depend on
 * lost packets or crashed initiators; it is used when no initiator's mass is left.
 * Sources: Jelasity, Montresor, Babaoglu 2005; Kempe, Dobra, Gehrke 2003 (push-sum); Baquero, Almeida, Menezes, Jesus
 * 2012 (extrema propagation).
 */
import type { Rng } from "@hearsay/core";
import { type Buckets, Sketch } from "./sketch.ts";

/**
 * Maximum number of count initiators whose mass is kept: those with the smallest ids, which are the same on all nodes.
 */
export const maxInitiators = 8;
/** Mean number of count initiators. With six, one epoch in 400 has none. */
export const initiatorsWanted = 6;

/** Smallest sample: a random float with 32 bits has no finer steps. */
export const smallestSample = 2 ** -33;

/** Contents of a message: a member's partial aggregate in a request, the difference to the mean in an answer. */
export interface PartialAggregateMessage {
  readonly first: number;
  readonly second: number;
  readonly min: number;
  readonly max: number;
  /** In ascending order of ids. */
  readonly initiators: readonly { readonly id: number; readonly share: number }[];
  readonly buckets: Buckets;
  readonly smallest: readonly number[];
}

export class PartialAggregate implements PartialAggregateMessage {
  first: number;
  second: number;
  min: number;
  max: number;
  initiators: readonly { readonly id: number; readonly share: number }[] = [];
  /** Minima of the exponential samples, as 4-byte floats: they are sent in this form and must be equal on all nodes. */
  readonly smallest: number[];
  readonly #sketch: Sketch | undefined;

  /** @param initiatorChance probability of being a count initiator */
  constructor(value: number, initiatorChance: number, rng: Rng, maxBuckets: number, extrema: number) {
    this.first = value;
    this.second = value * value;
    this.min = value;
    this.max = value;
    if (rng.float() < initiatorChance) this.initiators = [{ id: rng.uint32(), share: 1 }];
    this.smallest = Array.from({ length: extrema }, () => Math.fround(-Math.log(1 - rng.float()) + smallestSample));
    if (maxBuckets > 0) {
      this.#sketch = new Sketch(maxBuckets);
      this.#sketch.add(value);
    }
  }

  get buckets(): Buckets {
    return this.#sketch ?? noBuckets;
  }

  /**
   * Averages with another member. Moves this one half way, and returns the difference that the other must `take`
   * exactly once.
   */
  averageWith(their: PartialAggregateMessage): PartialAggregateMessage {
    const difference = {
      first: (this.first - their.first) / 2,
      second: (this.second - their.second) / 2,
      initiators: joined(this.initiators, their.initiators, (ours, theirs) => (ours - theirs) / 2),
    };
    this.#move(difference, -1);
    this.#extremes(their);
    const buckets = this.#sketch?.averageWith(their.buckets) ?? noBuckets;
    return { ...difference, min: this.min, max: this.max, smallest: this.smallest, buckets };
  }

  take(difference: PartialAggregateMessage): void {
    this.#move(difference, 1);
    this.#extremes(difference);
    this.#sketch?.merge(difference.buckets);
  }

  #move(by: Pick<PartialAggregateMessage, "first" | "second" | "initiators">, sign: 1 | -1): void {
    this.first += sign * by.first;
    this.second += sign * by.second;
    this.initiators = joined(this.initiators, by.initiators, (ours, moved) => ours + sign * moved).slice(
      0,
      maxInitiators,
    );
  }

  #extremes({ min, max, smallest }: PartialAggregateMessage): void {
    this.min = Math.min(this.min, min);
    this.max = Math.max(this.max, max);
    const both = Math.min(this.smallest.length, smallest.length);
    for (let i = 0; i < both; i++) this.smallest[i] = Math.min(this.smallest[i]!, smallest[i]!);
  }
}

const noBuckets: Buckets = { level: 0, keys: [], weights: [] };

export function varianceOf({ first, second }: Pick<PartialAggregateMessage, "first" | "second">): number {
  return Math.max(0, second - first ** 2);
}

/** Median of the counts by all initiators whose mass has arrived. Undefined if there is none. */
export function countOf({ initiators }: Pick<PartialAggregateMessage, "initiators">): number | undefined {
  const counts = initiators.filter(({ share }) => share > 0).map(({ share }) => 1 / share);
  if (counts.length === 0) return undefined;
  counts.sort((a, b) => a - b);
  return (counts[(counts.length - 1) >> 1]! + counts[counts.length >> 1]!) / 2;
}

/** Estimates the count from the minima of the samples. Its relative standard deviation is 1 / sqrt(samples - 2). */
export function countOfExtrema(smallest: readonly number[]): number {
  return (smallest.length - 1) / smallest.reduce((sum, x) => sum + x, 0);
}

function joined(
  a: PartialAggregateMessage["initiators"],
  b: PartialAggregateMessage["initiators"],
  combine: (a: number, b: number) => number,
): { id: number; share: number }[] {
  const out: { id: number; share: number }[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    const left = a[i]?.id ?? Number.POSITIVE_INFINITY;
    const right = b[j]?.id ?? Number.POSITIVE_INFINITY;
    out.push({
      id: Math.min(left, right),
      share: combine(left <= right ? a[i++]!.share : 0, right <= left ? b[j++]!.share : 0),
    });
  }
  return out;
}
