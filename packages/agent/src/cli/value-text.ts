/** Formats values, which are JSON or bytes, for terminals and for programs. */

import { printable, printableText, textOf } from "./output.ts";
import type { Io } from "./spec.ts";

/** Longest name that an error shows in full: characters. */
const QUOTED_LETTERS = 64;

/** A name for an error message: quoted, and shortened if it is long. */
export function named(name: string): string {
  return `"${cut(printable(name), QUOTED_LETTERS)}"`;
}

/** A value on one line: texts unchanged, bytes as their number, all others as JSON. */
export function valueText(value: unknown): string {
  if (value instanceof Uint8Array) return `(${value.length} ${value.length === 1 ? "byte" : "bytes"})`;
  return printable(typeof value === "string" ? value : JSON.stringify(value));
}

/** The JSON field for a value: `value`, or `bytes` in base64. Empty if there is no value. */
export function jsonValue(value: unknown): { readonly value?: unknown; readonly bytes?: string } {
  if (value === undefined) return {};
  return value instanceof Uint8Array ? { bytes: Buffer.from(value).toString("base64") } : { value };
}

/** Writes a whole value. On a terminal, control characters are escaped and a final line break is added. */
export function writeValue(io: Io, value: unknown): void {
  if (value instanceof Uint8Array) {
    writeBytes(io, value);
    return;
  }
  const text = typeof value === "string" ? value : JSON.stringify(value);
  io.out(`${io.columns === undefined ? text : printableText(text)}\n`);
}

function writeBytes(io: Io, bytes: Uint8Array): void {
  const { columns, outBytes } = io;
  const text = printableText(textOf(bytes));
  if (columns !== undefined) io.out(text === "" || text.endsWith("\n") ? text : `${text}\n`);
  else if (outBytes !== undefined) outBytes.call(io, bytes);
  else io.out(text);
}

/** Shortens a line to the width of the terminal, with an ellipsis at the end. */
export function cut(line: string, columns: number | undefined): string {
  if (columns === undefined) return line;
  let width = 0;
  let fits = "";
  for (const letter of line) {
    width += widthOf(letter);
    if (width > columns) return `${fits}…`;
    if (width < columns) fits += letter;
  }
  return line;
}

/** Approximate width of a character on a terminal: columns. */
export function widthOf(letter: string): number {
  if (letter < "\u0300") return 1;
  if (/\p{Mn}/u.test(letter)) return 0;
  return WIDE.test(letter) ? 2 : 1;
}

/** East Asian scripts and punctuation, and emoji. */
const WIDE =
  /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}]|\p{Emoji_Presentation}/u;
