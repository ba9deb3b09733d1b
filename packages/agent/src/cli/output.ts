/** Formats tables and JSON exactly as Serf's commands do. */
import { UsageError } from "./spec.ts";

export type Format = "text" | "json";

/** Throws UsageError. */
export function parseFormat(text: string | undefined): Format {
  if (text === undefined || text === "text" || text === "json") return text ?? "text";
  throw new UsageError(`Invalid output format "${text}": use -format=text or -format=json`);
}

/**
 * Aligned columns with two spaces between them. The last cell of a row is not padded, but the padding before it is kept even if
 * it is empty. Only the end of the whole table is trimmed. The output is identical to Serf's.
 */
export function table(rows: readonly (readonly string[])[]): string {
  const cells = rows.map((row) => row.map((cell) => printable(cell).trim()));
  const widths: number[] = [];
  for (const row of cells) {
    for (const [i, cell] of row.entries()) widths[i] = Math.max(widths[i] ?? 0, length(cell));
  }
  const lines = cells.map((row) =>
    row.map((cell, i) => (i === row.length - 1 ? cell : cell + " ".repeat(widths[i]! - length(cell)))).join("  "),
  );
  return lines.length === 0 ? "" : `${lines.join("\n").trimEnd()}\n`;
}

const length = (text: string): number => [...text].length;

/** Escapes control characters. Names and tags come from the network and must not control the terminal. */
export function printable(text: string): string {
  return text.replace(STEERING, escaped);
}

/** Like `printable`, but keeps line breaks and tabs. */
export function printableText(text: string): string {
  return text.replace(STEERING, (c) => (c === "\n" || c === "\t" ? c : escaped(c)));
}

/** Decodes UTF-8. Invalid bytes become U+FFFD, as in Go (nearly). */
export function textOf(bytes: Uint8Array): string {
  return new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);
}

/** Quotes a text on one line, like Go's `%q`. If the bytes are not valid UTF-8, each non-ASCII byte is written as `\xff`. */
export function quoted(bytes: Uint8Array): string {
  let text: string;
  try {
    text = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true }).decode(bytes);
  } catch {
    const hex = (byte: number) => `\\x${byte.toString(16).padStart(2, "0")}`;
    const inner = [...bytes].map((byte) => (byte >= 0x80 ? hex(byte) : escapedInQuotes(String.fromCharCode(byte))));
    return `"${inner.join("")}"`;
  }
  return `"${escapedInQuotes(text)}"`;
}

function escapedInQuotes(text: string): string {
  return text.replace(/["\\\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, (c) => SHORT[c] ?? escaped(c));
}

const SHORT: Readonly<Record<string, string>> = { "\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r", "\t": "\\t" };

const STEERING = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

function escaped(c: string): string {
  const code = c.codePointAt(0)!.toString(16);
  return code.length <= 4 ? `\\u${code.padStart(4, "0")}` : `\\u{${code}}`;
}

/**
 * JSON in Go's format: indented by two spaces, with `<`, `>` and `&` escaped. Maps must already be sorted. Escapes all
 * characters that control a terminal, while Go escapes only those below U+0020; a JSON parser sees no difference.
 */
export function json(value: unknown): string {
  return `${escapedJson(value, 2)}\n`;
}

/** JSON on one line, for the records of a stream. */
export function jsonLine(value: unknown): string {
  return `${escapedJson(value, 0)}\n`;
}

function escapedJson(value: unknown, indent: number): string {
  return JSON.stringify(value, null, indent).replace(
    /[<>&\u007f-\u009f\u200e\u200f\u2028-\u202e\u2066-\u2069]/g,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** A copy with sorted keys. As always in JavaScript, keys that look like integers come first. */
export function sorted<T>(fields: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)));
}

/** `lan, wan or local` */
export function enumeration(words: readonly string[], last: "and" | "or"): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} ${last} ${words.at(-1)}`;
}

export function fileProblem({ code, message }: NodeJS.ErrnoException): string {
  if (code === "ENOENT") return "no such file or directory";
  if (code === "EACCES") return "permission denied";
  return code === "EISDIR" ? "it is a directory" : message;
}
