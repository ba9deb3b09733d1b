/** Combines the values that several zones have for one aggregate, with their ages and errors. */
import type { AggregateSummary } from "./messages.ts";

type Values = Omit<AggregateSummary, "quality">;

/**
 * The result is as old as its oldest part. Each part adds to the errors in proportion to its count.
 * @param parts at least one
 * @param missingMembers members of the zones whose values are unknown
 */
export function combineAggregates(parts: readonly AggregateSummary[], missingMembers: number): AggregateSummary {
  const values: readonly Values[] = parts;
  const whole = values.reduce(merge);
  const count = Math.max(1, whole.count);
  let takenAt = Number.POSITIVE_INFINITY;
  let meanShift = 0;
  let countError = 0;
  for (const { quality, ...part } of parts) {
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
export function scaleOf({ mean, variance }: Values): number {
  return Math.max(Math.abs(mean), Math.sqrt(variance));
}

function merge(a: Values, b: Values): Values {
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
