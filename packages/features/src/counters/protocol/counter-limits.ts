/** Limits shared by all parts of the counters. */

export const maxCounterNameBytes = 128;
/** Maximum number of counters in the table of a member of the first release. It refuses further ones. */
export const firstReleaseCounters = 1_024;
/** Longest name of a writer, which is a member name: bytes. */
export const maxWriterBytes = 255;
/** Number of buckets into which generations are divided by the first digits of their ids. */
export const bucketCount = 64;
