/**
 * A report as text: the experiment with its settings, each table in aligned columns, and the notes. It contains no times
 * and nothing about the machine, so that reports can be compared byte by byte.
 */
import { wrap } from "@hearsay/core";
import type { Cell, Column, Report, Table } from "./report.ts";

/** Width of notes: characters. */
const noteWidth = 100;

/** Formats the tables and notes of a report as text. */
export function reportText(report: Report): string {
  const parts = [headText(report), ...report.tables.map(tableText)];
  if (!report.complete) parts.push("INCOMPLETE: broken off before the end; what is above was measured by then.\n");
  if (report.failures.length > 0) parts.push(report.failures.map((failure) => `FAILED: ${failure}\n`).join(""));
  if (report.notes.length > 0) parts.push(report.notes.map(noteText).join(""));
  return parts.join("\n");
}

/** The experiment, its seed and all settings, which are needed to repeat the run. */
function headText({ experiment, seed, settings }: Report): string {
  const words = Object.entries(settings).filter(([key]) => key !== "seed");
  const lines = [`${experiment}, seed ${seed}`];
  if (words.length > 0)
    lines.push(...wrap(words.map(([key, value]) => `${key} ${value ?? "none"}`).join(", "), noteWidth, "  "));
  return `${lines.join("\n")}\n`;
}

/** Formats a table as text. Numbers are aligned right, text left. */
export function tableText(table: Table): string {
  const { columns, rows, title } = table;
  if (rows.length === 0) return `${title}\n  (nothing measured)\n`;
  const cells = rows.map((row) => columns.map((column) => cellText(row[column.key] ?? null, column)));
  const toRight = columns.map(({ key }) => rows.every((row) => typeof row[key] !== "string"));
  const heads = columns.map((column) => headLines(column.title));
  const height = Math.max(...heads.map((lines) => lines.length));
  // A heading with fewer lines is aligned with the bottom.
  const headRows = Array.from({ length: height }, (_, i) =>
    heads.map((lines) => lines[i - (height - lines.length)] ?? ""),
  );
  const widths = columns.map((_, i) =>
    Math.max(...headRows.map((row) => length(row[i]!)), ...cells.map((row) => length(row[i]!))),
  );
  const line = (row: readonly string[]) =>
    `  ${row.map((cell, i) => pad(cell, widths[i]!, toRight[i]!)).join("  ")}`.trimEnd();
  const rule = `  ${widths.map((width) => "-".repeat(width)).join("  ")}`;
  return [title, ...headRows.map(line), rule, ...cells.map(line), ""].join("\n");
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
function headLines(title: string): string[] {
  // Keep a unit on the same line as the word before it.
  return wrap(title.replace(/, (\S{1,6})$/, ",\u00a0$1"), 16).map((line) => line.replace("\u00a0", " "));
}

function noteText(note: string): string {
  return `${wrap(note, noteWidth).join("\n")}\n`;
}

function pad(text: string, width: number, toRight: boolean): string {
  const gap = " ".repeat(width - length(text));
  return toRight ? gap + text : text + gap;
}

function length(text: string): number {
  return [...text].length;
}
