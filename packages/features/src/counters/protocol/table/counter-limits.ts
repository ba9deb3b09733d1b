/** Limits shared by all parts of the counters. */

export const maxCounterNameBytes = 128;
/** Time after a deletion for which a young, lasting instance takes further additions: ms. */
export const reuseMs = 5 * 60 * 1000;
/** Interval between drops of void instances: ms. Each member drops them when its wall clock passes a multiple of it. */
export const dropEveryMs = 60_000;
/** Time that an expired instance stays in the table, hidden, since clocks may differ by 5 minutes: ms. */
export const graceMs = 6 * 60 * 1000;
/** Longest name of a writer, which is a member name: bytes. */
export const maxWriterBytes = 255;
/** Number of buckets into which generations are divided by the first digits of their ids. */
export const bucketCount = 64;
