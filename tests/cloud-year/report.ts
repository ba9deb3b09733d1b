/** Judges the runs of one story, and formats them as a table. */
import { isWorse, type Runs, reasonFor, rowsOf, valuesOf } from "./compare.ts";
import type { Row } from "./rows.ts";
import { boundOf, type Story } from "./story.ts";

export interface Report {
  readonly text: string;
  /** The rows that exceed their bound, or are worse without a reason. */
  readonly failures: readonly string[];
}

const line = (row: string, cells: readonly string[], marks = "") =>
  `  ${row.padEnd(34)}${cells.map((cell) => cell.padStart(14)).join("")}  ${marks}`.trimEnd();

function rangeOf(values: readonly number[]): string {
  const [least, most] = [Math.min(...values), Math.max(...values)].map((value) => Number(value.toFixed(1)));
  return least === most ? `${least}` : `${least}-${most}`;
}

/** @param other the title of the other build's column, and the version in its manifest */
export function reportOf(story: Story, runs: Runs, other: { title: string; version: string }): Report {
  const failures: string[] = [];
  const lineOf = (row: Row) => {
    const [ours, theirs, bound] = [valuesOf(runs.ours, row), valuesOf(runs.theirs, row), boundOf(story, row)];
    const reason = isWorse(runs, row) ? reasonFor(story, row, other.version) : undefined;
    const failedSeed = runs.seeds.find((_, nth) => ours[nth]! > bound);
    const faults = [
      ...(failedSeed !== undefined ? [`OVER THE BOUND with seed ${failedSeed}`] : []),
      ...(isWorse(runs, row) && !reason ? ["WORSE"] : []),
    ];
    if (faults.length > 0) failures.push(`${story.name}: ${row}: ${faults.join(", ")}`);
    const marks = [...faults, ...(reason ? [`worse, because ${reason}`] : [])];
    return line(row, [rangeOf(ours), rangeOf(theirs), `${bound}`], marks.join(", "));
  };
  const lines = [
    `${story.name}: ${story.summary}`,
    line(`(seed ${rangeOf(runs.seeds)})`, ["checkout", other.title, "bound"]),
    ...rowsOf(runs).map(lineOf),
  ];
  return { text: lines.join("\n"), failures };
}
