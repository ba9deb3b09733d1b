/**
 * Leaves rows of a test to the full tier (`FULL=true`, or a shard). Other runs keep one row of each story, and every regression seed.
 * They do not define the further rows, which therefore do not count as skipped.
 */

export const isFullTier = process.env.FULL === "true";

/** `test.each` cannot infer its parameters from a mix of plain and readonly tuples. */
type Writable<Row> = Row extends readonly unknown[] ? [...Row] : Row;

/** The rows in the full tier, and otherwise no rows: `test.each([5, ...fullOnly(20, 100)])`. */
export function fullOnly<const Rows extends readonly unknown[]>(...rows: Rows): Writable<Rows[number]>[] {
  return isFullTier ? ([...rows] as Writable<Rows[number]>[]) : [];
}
