/** Settings and results of aggregates. */

export interface AggregateSettings {
  /**
   * Interval between exchanges that this node starts: ms, jittered by a tenth. Default 1,000. Must be the same on all
   * nodes.
   */
  readonly roundMs: number;
  /**
   * Rounds in an epoch, 10 ... 1,000. Then all nodes start again from their current values. One exchange a round
   * divides the variance by 3.3; after 50 rounds less than a millionth of the spread of 10,000 members is left. Default
   * 50. Must be the same on all nodes.
   */
  readonly epochRounds: number;
  /**
   * Buckets of the quantile sketch, 8 ... 96; 0: no quantiles. More reduce the error and enlarge packets. Default 96.
   */
  readonly maxBuckets: number;
  /**
   * Random samples for counting by extrema, 8 ... 64. With n samples the count has an error of 1 / sqrt(n - 2). Default
   * 32.
   */
  readonly extrema: number;
  /** Maximum number of unanswered exchanges started by this node. Default 8. */
  readonly maxPending: number;
  /**
   * Range of valid values, if it is known: for example 0 to 1 for a share. Other values are refused, from this node's
   * source and from other members, so that one faulty member can change the mean only by its own part. Default:
   * unlimited. Must be the same on all nodes.
   */
  readonly least: number;
  readonly greatest: number;
}

export const aggregateDefaults: AggregateSettings = {
  roundMs: 1_000,
  epochRounds: 50,
  maxBuckets: 96,
  extrema: 32,
  maxPending: 8,
  least: Number.NEGATIVE_INFINITY,
  greatest: Number.POSITIVE_INFINITY,
};

/** Longest name of an aggregate, in UTF-8: bytes, at least 1. With it the largest message stays below 1,400 bytes. */
export const maxAggregateNameBytes = 64;
/** Values must be smaller than this, or the sum of their squares would overflow. */
export const maxValue = 1e140;

/** Fills in the defaults. Throws a RangeError that names an invalid setting and its range. */
export function aggregateSettings(given: Partial<AggregateSettings> = {}): AggregateSettings {
  const settings = { ...aggregateDefaults, ...given };
  const within = (key: keyof AggregateSettings, least: number, most: number): void => {
    if (settings[key] >= least && settings[key] <= most) return;
    throw new RangeError(`aggregate: ${key} must be from ${least} to ${most}, received ${settings[key]}`);
  };
  within("roundMs", 1, 3_600_000);
  within("epochRounds", 10, 1_000);
  if (settings.maxBuckets !== 0) within("maxBuckets", 8, 96);
  within("extrema", 8, 64);
  within("maxPending", 1, 64);
  if (!(settings.least < settings.greatest))
    throw new RangeError(
      `aggregate: least must be less than greatest (${settings.greatest}), received ${settings.least}`,
    );
  return settings;
}

export interface AggregateEstimate {
  readonly epoch: number;
  /** Time since the epoch began, when all members took their values: ms. */
  readonly ageMs: number;
  /** Whether the epoch has ended. */
  readonly finished: boolean;
  /** Exchanges of this node in the epoch. */
  readonly exchanges: number;
  /**
   * Number of members that take part: those present when the epoch began, except those that left before their first
   * exchange. 1 ... the number of members that this node knows.
   */
  readonly count: number;
  readonly sum: number;
  readonly mean: number;
  readonly min: number;
  readonly max: number;
  /** Population variance of the members' values; at least 0. */
  readonly variance: number;
  /**
   * Undefined without a sketch. `quantileError` is the relative error of the value, `meanError` the error of the rank.
   * @param q 0 ... 1
   */
  quantile(q: number): number | undefined;
  readonly quantileError: number;
  /**
   * Error of `mean`, relative to the larger of its absolute value and the standard deviation of the values. It covers
   * the largest difference to a partner in the latest exchanges, and the effect of members that left during the epoch.
   * 1: nothing is known yet, and the error may be larger.
   */
  readonly meanError: number;
  /** The same for `count` and `sum`, including the share of members that left during the epoch. */
  readonly countError: number;
  /**
   * Source of `count`. "averaged": mass of the count initiators, as accurate as the averages. "extrema": no initiator's
   * mass has arrived, so the count is estimated from the smallest random samples; see `countError` for its accuracy.
   */
  readonly countedBy: "averaged" | "extrema";
}
