/**
 * The Vivaldi algorithm: updates a node's network coordinate from the round-trip times of its probes. Each measurement acts
 * like a spring between two coordinates. The constants are Serf's, since all nodes of a pool should use the same.
 *
 * - Algorithm, with heights for access links: Dabek et al., "Vivaldi", SIGCOMM 2004.
 * - Median filter against outliers, and gravity against drift: Ledlie, Gardner and Seltzer, "Network Coordinates in the Wild",
 *   NSDI 2007.
 * - Adjustment for the remaining error: Lee et al., "On Suitability of Euclidean Embedding for Host-Based Network Coordinate
 *   Systems", IEEE/ACM Transactions on Networking, 2010.
 *
 * Runs once for each probe, so it computes in place.
 */
import type { Rng } from "@hearsay/core";
import {
  type Coordinate,
  dimensions,
  distance,
  freshCoordinate,
  isSound,
  maxError,
  minHeight,
  rawDistance,
} from "./coordinate.ts";

/** Vivaldi's tuning constants: how much one measurement changes the error (`ce`) and the coordinate (`cc`). */
const ce = 0.25;
const cc = 0.25;
const adjustmentWindow = 20;
/** s: the distance from the origin at which gravity moves the coordinate by one second. */
const gravityRho = 150;
/** s. */
const maxRtt = 10;
const zeroThreshold = 1e-6;

const origin = freshCoordinate();

/** Median filter over the last three round-trip times to one peer. */
export class LatencyFilter {
  // Newest first. The infinities stand for missing measurements: the median of one is itself, of two the larger one.
  #first = Number.NaN;
  #second = Number.POSITIVE_INFINITY;
  #third = Number.NEGATIVE_INFINITY;

  /** Adds a measurement in any unit and returns the median; of two, the larger one. */
  add(time: number): number {
    if (!Number.isNaN(this.#first)) {
      this.#third = this.#second;
      this.#second = this.#first;
    }
    this.#first = time;
    const low = Math.min(this.#first, this.#second);
    const high = Math.max(this.#first, this.#second);
    return Math.max(low, Math.min(high, this.#third));
  }
}

export class Vivaldi {
  readonly #rng: Rng;
  /** Ring of samples. They are summed anew each time, because a running sum would accumulate rounding errors. */
  readonly #adjustments = new Float64Array(adjustmentWindow);
  readonly #direction = new Float64Array(dimensions);
  readonly #own = freshCoordinate();
  /** Snapshot of `#own`, until the next update. */
  #shown: Coordinate | undefined;
  #nextAdjustment = 0;
  #resets = 0;

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  /** This node's coordinate. A snapshot. */
  get coordinate(): Coordinate {
    this.#shown ??= { ...this.#own, vec: this.#own.vec.slice() };
    return this.#shown;
  }

  /** How often the coordinate became invalid and was reset. */
  get resets(): number {
    return this.#resets;
  }

  /**
   * Updates the coordinate from one measurement. Returns false, and changes nothing, if the measurement is invalid.
   * @param latencies filter of the round-trip times to this peer
   * @param other the peer's coordinate
   * @param rtt s, 0 … 10
   */
  update(latencies: LatencyFilter, other: Coordinate, rtt: number): boolean {
    if (!isSound(other) || !(rtt >= 0 && rtt <= maxRtt)) return false;
    const sample = latencies.add(rtt);
    this.#spring(other, sample);
    this.#adjust(other, sample);
    this.#gravitate();
    if (!isSound(this.#own)) this.#reset();
    this.#shown = undefined;
    return true;
  }

  #spring(other: Coordinate, sample: number): void {
    const own = this.#own;
    const d = distance(own, other);
    const rtt = Math.max(sample, zeroThreshold);
    const wrongness = Math.abs(d - rtt) / rtt;
    const weight = own.error / Math.max(own.error + other.error, zeroThreshold);
    own.error = Math.min(maxError, ce * weight * wrongness + own.error * (1 - ce * weight));
    this.#push(cc * weight * (rtt - d), other);
  }

  #adjust(other: Coordinate, sample: number): void {
    this.#adjustments[this.#nextAdjustment] = sample - rawDistance(this.#own, other);
    this.#nextAdjustment = (this.#nextAdjustment + 1) % adjustmentWindow;
    let sum = 0;
    for (const adjustment of this.#adjustments) sum += adjustment;
    this.#own.adjustment = sum / (2 * adjustmentWindow);
  }

  #gravitate(): void {
    const pull = distance(origin, this.#own) / gravityRho;
    this.#push(-(pull * pull), origin);
  }

  /** Moves the coordinate by `force` seconds away from `from`. */
  #push(force: number, from: Coordinate): void {
    const own = this.#own;
    const length = this.#pointAwayFrom(from);
    for (let i = 0; i < dimensions; i++) own.vec[i]! += force * this.#direction[i]!;
    if (length === 0) return;
    own.height = Math.max(minHeight, ((own.height + from.height) * force) / length + own.height);
  }

  /**
   * Sets `#direction` to the unit vector from `from` to this node, or to a random one if both are at the same point. Returns
   * the distance: s, or 0.
   */
  #pointAwayFrom(from: Coordinate): number {
    const direction = this.#direction;
    for (let i = 0; i < dimensions; i++) direction[i] = this.#own.vec[i]! - from.vec[i]!;
    const length = normalise(direction);
    if (length > 0) return length;
    for (let i = 0; i < dimensions; i++) direction[i] = this.#rng.float() - 0.5;
    if (normalise(direction) === 0) {
      direction.fill(0);
      direction[0] = 1;
    }
    return 0;
  }

  /**
   * Also clears the adjustments. Serf keeps them, so that the samples that made the coordinate invalid affect the next twenty
   * updates.
   */
  #reset(): void {
    Object.assign(this.#own, freshCoordinate());
    this.#adjustments.fill(0);
    this.#resets++;
  }
}

/** Normalises the vector and returns its old length. Returns 0, and changes nothing, if it is too short to have a direction. */
function normalise(vec: Float64Array): number {
  let sum = 0;
  for (let i = 0; i < vec.length; i++) sum += vec[i]! * vec[i]!;
  const length = Math.sqrt(sum);
  if (length <= zeroThreshold) return 0;
  for (let i = 0; i < vec.length; i++) vec[i]! /= length;
  return length;
}
