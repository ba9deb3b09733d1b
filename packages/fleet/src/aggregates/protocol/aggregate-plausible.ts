/**
 * Checks partial aggregates against the known range of values. The mean lies within the range. While several answers are
 * outstanding, it may temporarily leave the range by less than the range's width. Refused messages change nothing.
 */
import type { AggregateSettings } from "./aggregate-config.ts";
import type { PartialAggregateMessage } from "./partial-aggregate.ts";

type Bounds = Pick<AggregateSettings, "least" | "greatest">;

/** Checks the partial aggregate in a request. */
export function isPlausible(
  { first, second, min, max }: PartialAggregateMessage,
  { least, greatest }: Bounds,
): boolean {
  const spread = greatest - least;
  // If one bound is infinite, so is the width, and these checks always pass.
  return (
    min >= least &&
    max <= greatest &&
    first >= least - spread &&
    first <= greatest + spread &&
    Math.abs(second) <= 4 * Math.max(least ** 2, greatest ** 2)
  );
}

/** Checks an answer: the requester's difference to the mean of two plausible partial aggregates. */
export function isPlausibleDifference(
  { first, second, min, max }: PartialAggregateMessage,
  { least, greatest }: Bounds,
): boolean {
  return (
    min >= least &&
    max <= greatest &&
    Math.abs(first) <= 1.5 * (greatest - least) &&
    Math.abs(second) <= 4 * Math.max(least ** 2, greatest ** 2)
  );
}
