/**
 * Reads JSON files that users write. Comments, trailing commas and unusual white space are accepted, because their meaning is
 * clear. Other mistakes are errors with file, line and column. No message quotes the content, which may be a key or a token.
 */

import { type DocumentNode, evaluate, parse, type ValueNode } from "@humanwhocodes/momoa";
import { decodeText, placeIn, TextFileError } from "./text-file.ts";

export class JsonFile {
  readonly value: unknown;
  readonly #file: string;
  readonly #text: string;

  private constructor(file: string, text: string, value: unknown) {
    this.#file = file;
    this.#text = text;
    this.value = value;
  }

  /** @throws TextFileError */
  static parse(bytes: Uint8Array, file: string): JsonFile {
    const text = decodeText(bytes, file);
    return new JsonFile(file, text, parseValue(text, file));
  }

  /** `FILE:LINE:COLUMN` of the value with this path of keys and indexes, or of the last part of the path that exists. */
  place(path: readonly (string | number)[]): string {
    let node: ValueNode = parseTree(this.#text, this.#file).body;
    for (const step of path) {
      const parts: readonly ValueNode[] =
        node.type === "Object"
          ? node.members.filter(({ name }) => name.type === "String" && name.value === step).map(({ value }) => value)
          : node.type === "Array"
            ? node.elements.slice(Number(step)).map(({ value }) => value)
            : [];
      // Of duplicate keys the last one counts. Of the array only the elements from the index on are left.
      const part = node.type === "Object" ? parts.at(-1) : parts[0];
      if (part === undefined) break;
      node = part;
    }
    return placeIn(this.#file, this.#text, node.loc.start.offset);
  }
}

function parseValue(text: string, file: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return evaluate(parseTree(text, file));
  }
}

function parseTree(text: string, file: string): DocumentNode {
  try {
    return parse(withPlainSpaces(text, file), { mode: "jsonc", allowTrailingCommas: true });
  } catch (error) {
    if (error instanceof TextFileError) throw error;
    const { offset = 0 } = error as { offset?: number };
    // For a truncated file the library reports the last token; the error is after it.
    const at = isCutOff(text, offset) ? text.trimEnd().length : offset;
    throw new TextFileError(file, text, at, problemAt(text, at));
  }
}

/** Matches strings and comments, which are kept, and white space that JSON does not allow, such as the no-break space. */
const oddSpaces = /"(?:[^"\\]|\\.)*"|\/\/[^\n\r]*|\/\*.*?\*\/|[^\S\t\n\r ]|[\u0085\u200b-\u200d\u2060]/gs;

/**
 * Replaces unusual white space by spaces.
 * @throws TextFileError for a string that continues on the next line because its closing quote is missing
 */
function withPlainSpaces(text: string, file: string): string {
  return text.replace(oddSpaces, (part, offset: number) => {
    if (part.startsWith("/")) return part;
    if (!part.startsWith('"')) return " ";
    if (/[\n\r]/.test(part))
      throw new TextFileError(file, text, offset, 'unterminated string: the closing " is missing');
    return part;
  });
}

/** Whether the file is truncated: `offset` is at the last token and a bracket is still open. */
function isCutOff(text: string, offset: number): boolean {
  if (!/^\s*("[^"]*"|\S)?\s*$/.test(text.slice(offset))) return false;
  const brackets = text.replace(oddSpaces, "").replace(/[^[\]{}]/g, "");
  return 2 * brackets.replace(/[\]}]/g, "").length > brackets.length;
}

/** Messages for common mistakes, by the text at the position of the error. */
const mistakes: readonly (readonly [found: RegExp, problem: string])[] = [
  [/^\s*$/, 'unexpected end of file: a closing ", ] or } is missing'],
  [/^```/, "this line is Markdown, not JSON: remove it"],
  [/^['`\u2018-\u201f\u00ab\u00bb]/, 'strings must be in straight double quotes: "text"'],
  [/^(true|false|null|none|yes|no|on|off)\b/i, "expected true, false or null, in lowercase"],
  [/^#/, "comments must begin with //"],
  [/^\\/, "a backslash in a string must be escaped as \\\\"],
  [/^"/, "a comma or a colon is missing before this string"],
  [/^[+.\d]/, "expected a number such as 0.5, preceded by a comma or a colon"],
  [/^,/, "a value is missing before this comma"],
  [/^[\]}]/, "unmatched closing bracket"],
  [/^[\w$]/, 'keys and strings must be in double quotes: "text"'],
];

function problemAt(text: string, offset: number): string {
  if (text.trim() === "") return "the file is empty";
  const rest = text.slice(offset);
  return mistakes.find(([found]) => found.test(rest))?.[1] ?? "unexpected character";
}
