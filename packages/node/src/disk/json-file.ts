/**
 * Reads JSON files that users write. Comments, trailing commas and unusual white space are accepted, because their meaning is
 * clear. Other mistakes are errors with file, line and column. No message quotes a value, which may be a key or a token.
 */

import { type DocumentNode, evaluate, parse, type ValueNode } from "@humanwhocodes/momoa";
import { show } from "../api/errors.ts";
import { decodeText, placeIn, TextFileError } from "./text-file.ts";

/** Most levels of objects and arrays. The parser is recursive, and no file needs more than a few levels. */
const MAX_DEPTH = 32;

export class JsonFile {
  readonly value: unknown;
  readonly #file: string;
  readonly #text: string;
  readonly #root: ValueNode;

  private constructor(file: string, text: string) {
    this.#file = file;
    this.#text = text;
    this.#root = parseTree(text, file).body;
    this.#refuseRepeatedKeys(this.#root);
    this.value = evaluate(this.#root);
  }

  /** @throws TextFileError */
  static parse(bytes: Uint8Array, file: string): JsonFile {
    return new JsonFile(file, decodeText(bytes, file));
  }

  /** `FILE:LINE:COLUMN` of the value with this path of keys and indexes, or of the last part of the path that exists. */
  place(path: readonly (string | number)[]): string {
    let node = this.#root;
    for (const step of path) {
      const part =
        node.type === "Object"
          ? node.members.find(({ name }) => evaluate(name) === step)
          : node.type === "Array"
            ? node.elements[Number(step)]
            : undefined;
      if (part === undefined) break;
      node = part.value;
    }
    return placeIn(this.#file, this.#text, node.loc.start.offset);
  }

  /** Of a repeated key, only the last value would count. */
  #refuseRepeatedKeys(node: ValueNode): void {
    if (node.type === "Array") for (const { value } of node.elements) this.#refuseRepeatedKeys(value);
    if (node.type !== "Object") return;
    const lines = new Map<unknown, number>();
    for (const { name, value } of node.members) {
      const key = evaluate(name);
      if (lines.has(key)) {
        const problem = `the key ${show(key)} is already in line ${lines.get(key)}; write each key once`;
        throw new TextFileError(this.#file, this.#text, name.loc.start.offset, problem);
      }
      lines.set(key, name.loc.start.line);
      this.#refuseRepeatedKeys(value);
    }
  }
}

function parseTree(text: string, file: string): DocumentNode {
  try {
    const plain = withPlainSpaces(text, file);
    checkDepth(plain, file);
    return parse(plain, { mode: "jsonc", allowTrailingCommas: true });
  } catch (error) {
    if (error instanceof TextFileError) throw error;
    const { offset = 0 } = error as { offset?: number };
    // For a truncated file the library reports the last token; the error is after it.
    const at = isCutOff(text, offset) ? text.trimEnd().length : offset;
    throw new TextFileError(file, text, at, problemAt(text, at));
  }
}

/** Matches strings and comments, also without their end: a failed match would be tried again from each later quote. */
const textParts = /"(?:[^"\\]|\\.)*"?|\/\/[^\n\r]*|\/\*.*?(?:\*\/|$)/gs;
/** Matches `textParts`, which are kept, and white space that JSON does not allow, such as the no-break space. */
const oddSpaces = new RegExp(`${textParts.source}|${/[^\S\t\n\r ]|[\u0085\u200b-\u200d\u2060]/.source}`, "gs");
const brackets = new RegExp(`${textParts.source}|${/[[\]{}]/.source}`, "gs");

/** The number of open brackets after each bracket, with the bracket's offset. */
function* depthsIn(text: string): Generator<readonly [depth: number, offset: number]> {
  let depth = 0;
  for (const { 0: part, index } of text.matchAll(brackets)) {
    if (part === "[" || part === "{") yield [++depth, index];
    else if (part === "]" || part === "}") yield [--depth, index];
  }
}

/** @throws TextFileError */
function checkDepth(text: string, file: string): void {
  for (const [depth, offset] of depthsIn(text)) {
    if (depth > MAX_DEPTH)
      throw new TextFileError(file, text, offset, `objects and arrays may be nested at most ${MAX_DEPTH} levels deep`);
  }
}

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
  const [depth = 0] = [...depthsIn(text)].at(-1) ?? [];
  return depth > 0;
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
