/**
 * Leaves parts of a test file to the full tier (`FULL=true`). CI keeps one row of each story, every regression seed, and every test
 * that alone covers a behaviour. The other rows are not defined in CI, so they do not count as skipped.
 */

export const isFullTier = process.env.FULL === "true";

/** `test.each` cannot infer its parameters from a mix of plain and readonly tuples. */
type Writable<Row> = Row extends readonly unknown[] ? [...Row] : Row;

/** The rows in the full tier, and no rows in CI: `test.each([5, ...fullOnly(20, 100)])`. */
export function fullOnly<const Rows extends readonly unknown[]>(...rows: Rows): Writable<Rows[number]>[] {
  return isFullTier ? ([...rows] as Writable<Rows[number]>[]) : [];
}
