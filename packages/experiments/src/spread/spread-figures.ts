/** Statistics of repeated measurements, and a parser for list settings. */
import type { Cell } from "@hearsay/sim/report/report";

/** The median; null without values. */
export function median(values: readonly number[]): number | null {
  if (values.length === 0) return null;
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

export function largest(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((most, value) => Math.max(most, value));
}

export function mean(values: readonly number[]): number | null {
  return values.length === 0 ? null : values.reduce((sum, value) => sum + value, 0) / values.length;
}

/**
 * Parses the numbers of a list setting: ascending, without duplicates.
 * @throws RangeError for text that is not a number, or is out of bounds.
 */
export function numberList(name: string, value: Cell | boolean | undefined, min: number, max: number): number[] {
  const numbers = String(value)
    .split(",")
    .map((part) => (part.trim() === "" ? Number.NaN : Number(part)));
  for (const [i, number] of numbers.entries()) {
    if (!(number >= min && number <= max)) {
      throw new RangeError(
        `${name} must be comma-separated numbers from ${min} to ${max}, received "${value}" (item ${i + 1} is invalid)`,
      );
    }
  }
  return [...new Set(numbers)].sort((a, b) => a - b);
}
