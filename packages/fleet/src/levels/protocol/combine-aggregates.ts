/** Combines the values that several zones have for one aggregate, with their ages and errors. */
import type { AggregateSummary } from "./messages.ts";

/** Assumed errors of a value that states none: the accuracy from which a bridge reports an estimate. */
export const unknownErrors = { meanError: 0.05, countError: 0.05 } as const;

/**
 * The result is as old as its oldest part. Each part adds to the errors in proportion to its count.
 * A part that states no errors counts like the largest part that does. If no part does, the result states only missing zones.
 * @param parts at least one
 * @param missingMembers members of the zones whose values are unknown
 */
export function combineAggregates(parts: readonly AggregateSummary[], missingMembers: number): AggregateSummary {
  const whole = parts.reduce(merge);
  const count = Math.max(1, whole.count);
  let takenAt = Number.POSITIVE_INFINITY;
  let meanShift = 0;
  let countError = 0;
  const largest = parts.toSorted((a, b) => b.count - a.count).find(({ quality }) => quality);
  if (!largest && missingMembers === 0) return whole;
  const assumed = largest?.quality ?? { takenAt, ...unknownErrors };
  for (const { quality = assumed, ...part } of parts) {
    const weight = part.count / count;
    takenAt = Math.min(takenAt, quality.takenAt);
    countError += weight * quality.countError;
    // A wrong count gives the zone's mean a wrong weight.
    meanShift += weight * (quality.meanError * scaleOf(part) + quality.countError * Math.abs(part.mean - whole.mean));
  }
  const meanError = scaleOf(whole) > 0 ? meanShift / scaleOf(whole) : 0;
  const withMissing = (error: number) => Math.min(1, error + missingMembers / count);
  return { ...whole, quality: { takenAt, meanError: withMissing(meanError), countError: withMissing(countError) } };
}

/** The size to which an error or a change of the mean is relative. */
export function scaleOf({ mean, variance }: AggregateSummary): number {
  return Math.max(Math.abs(mean), Math.sqrt(variance));
}

function merge(a: AggregateSummary, b: AggregateSummary): AggregateSummary {
  const count = a.count + b.count;
  if (count === 0) return a;
  const share = b.count / count;
  const between = share * (1 - share) * (b.mean - a.mean) ** 2;
  return {
    name: a.name,
    count,
    mean: a.mean + share * (b.mean - a.mean),
    variance: a.variance + share * (b.variance - a.variance) + between,
    min: Math.min(a.min, b.min),
    max: Math.max(a.max, b.max),
  };
}
