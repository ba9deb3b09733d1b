/** Lines of a full-screen view on a terminal: pieces of text with a colour, cut to the terminal's width. */

import { cut, widthOf } from "./value-text.ts";

export type Style = "green" | "yellow" | "red" | "blue" | "grey" | "bold" | "inverse" | "plain";
export type Piece = readonly [text: string, ...styles: Style[]];
export type Line = readonly Piece[];

const CODES: Readonly<Record<Style, string>> = {
  green: "32",
  yellow: "33",
  red: "31",
  blue: "36",
  grey: "90",
  bold: "1",
  inverse: "7",
  plain: "0",
};

/** Cuts the line to the terminal's width: a line that wraps would scroll the screen. */
export function paint(line: Line, width: number): string {
  const hasColour = !process.env.NO_COLOR;
  let left = width;
  let out = "";
  for (const [text, ...styles] of line) {
    const fitting = [...text].filter((letter) => (left -= widthOf(letter)) >= 0).join("");
    const on = hasColour ? styles.map((style) => `\x1b[${CODES[style]}m`).join("") : "";
    out += on ? `${on}${fitting}\x1b[0m` : fitting;
  }
  return out;
}

/** Width of a text on a terminal. East Asian characters and emoji take two columns. */
export const columnsOf = (text: string): number => [...text].reduce((sum, letter) => sum + widthOf(letter), 0);

/** The text, shortened or padded to exactly this many columns. */
export function cell(text: string, columns: number): string {
  const short = cut(text, columns);
  return short + " ".repeat(Math.max(0, columns - columnsOf(short)));
}

/** A heading with a line to the right edge. */
export function rule(text: string, width: number): Line {
  return [[`── ${text} ${"─".repeat(Math.max(0, width - columnsOf(text) - 4))}`, "grey"]];
}
