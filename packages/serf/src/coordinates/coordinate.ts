/**
 * A network coordinate (Dabek et al., "Vivaldi", SIGCOMM 2004). The distance between the coordinates of two members estimates
 * their round-trip time without a packet. All values are in seconds, except the error.
 *
 * Stricter than Serf: `isSound` also refuses finite values out of range. Serf computes with them, so that one lying peer can
 * displace a node's coordinate.
 */
export interface Coordinate {
  /** `dimensions` numbers. */
  readonly vec: readonly number[];
  /** Error estimate of the coordinate: 0 … 1.5, no unit. */
  readonly error: number;
  /** Correction for the recent difference between measured and modelled round-trip times. */
  readonly adjustment: number;
  /** Height: the delay of the host's access link; at least `minHeight`. */
  readonly height: number;
}

export const dimensions = 8;
export const maxError = 1.5;
/** s. */
export const minHeight = 1e-5;
/** s: largest absolute value of a component. Ten times the longest accepted measurement, so no real pool reaches it. */
const maxExtent = 100;

export function freshCoordinate() {
  return { vec: [0, 0, 0, 0, 0, 0, 0, 0], error: maxError, adjustment: 0, height: minHeight };
}

/** Whether a coordinate is valid: `dimensions` numbers, and every value in its range. Distances to it are then finite. */
export function isSound({ vec, error, adjustment, height }: Coordinate): boolean {
  if (vec.length !== dimensions) return false;
  for (let i = 0; i < dimensions; i++) if (!within(vec[i]!, -maxExtent, maxExtent)) return false;
  return within(error, 0, maxError) && within(adjustment, -maxExtent, maxExtent) && within(height, 0, maxExtent);
}

/** The distance without the adjustments: s. */
export function rawDistance(a: Coordinate, b: Coordinate): number {
  let sum = 0;
  for (let i = 0; i < dimensions; i++) {
    const difference = a.vec[i]! - b.vec[i]!;
    sum += difference * difference;
  }
  return Math.sqrt(sum) + a.height + b.height;
}

/** The estimated round-trip time: s, in whole nanoseconds. */
export function distance(a: Coordinate, b: Coordinate): number {
  return nanoseconds(a, b) / 1e9;
}

/** The estimated round-trip time: ms, in whole nanoseconds. */
export function distanceMs(a: Coordinate, b: Coordinate): number {
  return nanoseconds(a, b) / 1e6;
}

function nanoseconds(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b);
  const adjusted = raw + a.adjustment + b.adjustment;
  return Math.trunc((adjusted > 0 ? adjusted : raw) * 1e9);
}

/** False for NaN. */
function within(x: number, min: number, max: number): boolean {
  return x >= min && x <= max;
}
