/** Formats the figures of the matrix as a table. */
import { countNames, delayNames, type Figures } from "./figures.ts";

function line(title: string, delays: readonly string[], counts: readonly string[]): string {
  const cells = [...delays.map((cell) => cell.padStart(13)), ...counts.map((cell) => cell.padStart(11))];
  return title.padEnd(16) + cells.join("");
}

export const heading = line("p50/p99 in ms", delayNames, countNames);

/** @param title the name of the build */
export function lineOf(title: string, figures: Figures): string {
  const delays = delayNames.map((name) => figures[name]).map((delay) => (delay ? `${delay.p50}/${delay.p99}` : "-"));
  const counts = countNames.map((name) => figures[name]).map((count) => `${Number(count.toFixed(count < 10 ? 1 : 0))}`);
  return line(`  ${title}`, delays, counts);
}
