/** Phrases for the conclusions of experiments, computed from the rows of their tables. */
import type { Cell, Row } from "@hearsay/sim/report/report";

/** A number with three significant digits, or with all digits before the point. */
export function figure(cell: Cell | undefined): string {
  if (typeof cell !== "number") return "-";
  return cell >= 100 ? cell.toFixed(0) : String(Number(cell.toPrecision(3)));
}

/** The extremes of a column: "1.5 to 3", or "3" if they are equal. */
export function range(rows: readonly Row[], key: string): string {
  const sorted = numbers(rows, key).sort((a, b) => a - b);
  const [least, most] = [figure(sorted[0]), figure(sorted.at(-1))];
  return least === most ? least : `${least} to ${most}`;
}

/** The times in a column, as the object of "takes". A cell without a number stands for a goal that the run did not reach. */
export function duration(rows: readonly Row[], key: string, unit: string): string {
  const reached = numbers(rows, key).length;
  if (reached === 0) return "longer than the run";
  return `${range(rows, key)} ${unit}${reached < rows.length ? " (in some cases longer than the run)" : ""}`;
}

export function total(rows: readonly Row[], key: string): number {
  return numbers(rows, key).reduce((sum, value) => sum + value, 0);
}

/** A sentence with the sum of a column of failures, unless the sum is 0. Median times omit these failures. */
export function shortfall(rows: readonly Row[], key: string, label: string): string[] {
  const count = total(rows, key);
  return count > 0 ? [`${label}: ${count}.`] : [];
}

/** The rows with the largest value in a column. */
export function withLargest(rows: readonly Row[], key: string): Row[] {
  const largest = Math.max(...numbers(rows, key));
  return rows.filter((row) => row[key] === largest);
}

/** The rows for each value of a column. */
export function groups(rows: readonly Row[], key: string): [name: string, rows: Row[]][] {
  const values = new Set(rows.map((row) => row[key]));
  return [...values].map((value) => [String(value), rows.filter((row) => row[key] === value)]);
}

function numbers(rows: readonly Row[], key: string): number[] {
  return rows.map((row) => row[key]).filter((cell): cell is number => Number.isFinite(cell));
}
