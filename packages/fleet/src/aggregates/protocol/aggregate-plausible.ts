/**
 * Checks partial aggregates against the known range of values. The mean lies within the range. While several answers are
 * outstanding, it may temporarily leave the range by less than the range's width. Refused messages change nothing.
 */
import type { AggregateSettings } from "./aggregate-config.ts";
import type { PartialAggregateMessage } from "./partial-aggregate.ts";

type Bounds = Pick<AggregateSettings, "least" | "greatest">;

/** Checks the partial aggregate in a request. */
export function isPlausible(share: PartialAggregateMessage, bounds: Bounds): boolean {
  const spread = bounds.greatest - bounds.least;
  // If one bound is infinite, so is the width, and these checks always pass.
  return isInRange(share, bounds) && share.first >= bounds.least - spread && share.first <= bounds.greatest + spread;
}

/** Checks an answer: the requester's difference to the mean of two plausible partial aggregates. */
export function isPlausibleDifference(difference: PartialAggregateMessage, bounds: Bounds): boolean {
  return isInRange(difference, bounds) && Math.abs(difference.first) <= 1.5 * (bounds.greatest - bounds.least);
}

function isInRange({ second, min, max }: PartialAggregateMessage, { least, greatest }: Bounds): boolean {
  return min >= least && max <= greatest && Math.abs(second) <= 4 * Math.max(least ** 2, greatest ** 2);
}
