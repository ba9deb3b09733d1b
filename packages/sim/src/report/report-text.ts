/**
 * A report as text: the conclusions, the experiment with its settings, each table in aligned columns, and the notes. It contains no
 * times and nothing about the machine, so that reports can be compared byte by byte.
 */
import { wrap } from "@hearsay/core";
import type { Cell, Column, Report, Row, Table } from "./report.ts";

/** Widths of the whole report, of notes, and of a text in a cell: characters. */
export const reportWidth = 120;
const noteWidth = 100;
const cellWidth = 48;
/** Widths at which headings are broken into lines. A table uses the first one with which it fits. */
const headingWidths = [16, 12, 10, 8, 7];

/** Formats the conclusions, tables and notes of a report as text, 120 columns wide. */
export function reportText(report: Report): string {
  const parts = [
    outcomeText(report),
    headText(report),
    ...report.tables.map(tableText),
    report.notes.map(noteText).join(""),
  ];
  return parts.filter((part) => part !== "").join("\n");
}

function outcomeText({ complete, failures, conclusions }: Report): string {
  const sentences = [...failures.map((failure) => `FAILED: ${failure}`), ...conclusions];
  if (!complete) sentences.unshift("INCOMPLETE: the run was interrupted; the tables show partial results.");
  return sentences.map((sentence) => `${wrap(sentence, reportWidth, "", 2).join("\n")}\n`).join("");
}

/** The experiment, its seed and all settings, which are needed to repeat the run. */
function headText({ experiment, seed, settings }: Report): string {
  const words = Object.entries(settings).filter(([key]) => key !== "seed");
  const lines = [`${experiment}, seed ${seed}`];
  if (words.length > 0)
    lines.push(...wrap(words.map(([key, value]) => `${key} ${value ?? "none"}`).join(", "), noteWidth, "  "));
  return `${lines.join("\n")}\n`;
}

/**
 * Formats a table as text. Numbers are aligned right, text left. A table that needs more than 120 columns is printed in parts, each of
 * which repeats the columns that identify a row.
 */
export function tableText(table: Table): string {
  const { columns, rows, title } = table;
  if (rows.length === 0) return `${title}\n  (nothing measured)\n`;
  const labels = labelCount(columns, rows);
  return fittingParts(columns.slice(0, labels), columns.slice(labels), rows)
    .map((lines, i) => [i === 0 ? title : `${title} (part ${i + 1})`, ...lines, ""].join("\n"))
    .join("\n");
}

/** The number of leading columns that tell the rows apart. */
function labelCount(columns: readonly Column[], rows: readonly Row[]): number {
  const distinctRows = (count: number) =>
    new Set(rows.map((row) => JSON.stringify(columns.slice(0, count).map(({ key }) => row[key])))).size;
  const all = distinctRows(columns.length);
  return 1 + columns.findIndex((_, i) => distinctRows(i + 1) === all);
}

/** The lines of each part of a table. Narrows the headings, and halves the table if that is not enough. */
function fittingParts(labels: readonly Column[], values: readonly Column[], rows: readonly Row[]): string[][] {
  let lines: string[] = [];
  for (const headingWidth of headingWidths) {
    lines = tableLines([...labels, ...values], rows, headingWidth);
    if (widest(lines) <= reportWidth) return [lines];
  }
  if (values.length <= 1) return [lines];
  const half = Math.ceil(values.length / 2);
  return [values.slice(0, half), values.slice(half)].flatMap((some) => fittingParts(labels, some, rows));
}

function tableLines(columns: readonly Column[], rows: readonly Row[], headingWidth: number): string[] {
  const layouts = columns.map((column) => {
    const cells = rows.map((row) => wrap(cellText(row[column.key] ?? null, column), cellWidth));
    const needed = widest([...cells.flat(), ...column.title.split(" ")]);
    const heading = headingLines(column.title, Math.max(headingWidth, needed));
    const toRight = rows.every((row) => typeof row[column.key] !== "string");
    return { cells, heading, toRight, width: Math.max(needed, widest(heading)) };
  });
  const line = (texts: readonly (string | undefined)[]) =>
    `  ${layouts.map(({ width, toRight }, i) => pad(texts[i] ?? "", width, toRight)).join("  ")}`.trimEnd();
  const sideBySide = (cells: readonly string[][]) => {
    const height = Math.max(...cells.map((lines) => lines.length));
    return Array.from({ length: height }, (_, i) => line(cells.map((lines) => lines[i])));
  };
  return [
    // Headings are aligned with the bottom.
    ...sideBySide(layouts.map(({ heading }) => heading.toReversed())).reverse(),
    line(layouts.map(({ width }) => "-".repeat(width))),
    ...rows.flatMap((_, i) => sideBySide(layouts.map(({ cells }) => cells[i]!))),
  ];
}

export function cellText(cell: Cell, { digits, style }: Pick<Column, "digits" | "style">): string {
  if (cell === null) return "-";
  if (typeof cell === "string") return cell;
  if (!Number.isFinite(cell)) return "-";
  if (style === "exponent") return cell === 0 ? "0" : cell.toExponential(digits ?? 0).replace("e+", "e");
  const text = cell.toFixed(digits ?? 0);
  // A value that rounds to 0 has no minus sign.
  return /^-0(\.0+)?$/.test(text) ? text.slice(1) : text;
}

/** Breaks a long heading into lines, so that it does not widen its column. */
function headingLines(title: string, width: number): string[] {
  // A no-break space keeps "99 %" on one line, and a unit beside its word if there is room.
  const joined = title
    .replaceAll(/(\d) %/g, "$1\u00a0%")
    .replace(/[^ ]+, \S{1,6}$/, (end) => (end.length <= width ? end.replace(" ", "\u00a0") : end));
  return wrap(joined, width).map((line) => line.replaceAll("\u00a0", " "));
}

function noteText(note: string): string {
  return `${wrap(note, noteWidth).join("\n")}\n`;
}

function pad(text: string, width: number, toRight: boolean): string {
  const gap = " ".repeat(width - length(text));
  return toRight ? gap + text : text + gap;
}

function widest(lines: readonly string[]): number {
  return lines.reduce((most, line) => Math.max(most, length(line)), 0);
}

function length(text: string): number {
  return [...text].length;
}
