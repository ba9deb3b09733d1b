/** Classes of characters in RE2 patterns, as tests of a code point. */

export type CharTest = (code: number) => boolean;

/** The same letter in the other case; `code` itself if there is none. */
export function otherCase(code: number, wanted: "lower" | "upper"): number {
  const text = String.fromCodePoint(code);
  const other = wanted === "lower" ? text.toLowerCase() : text.toUpperCase();
  const otherCode = other.codePointAt(0)!;
  // Letters such as "ß", whose upper case is "SS", have no single other form.
  return other.length === (otherCode > 0xffff ? 2 : 1) ? otherCode : code;
}

export function isWord(code: number): boolean {
  return isDigit(code) || isLetter(code) || code === 0x5f;
}

function isDigit(code: number): boolean {
  return code >= 0x30 && code <= 0x39;
}

function isLetter(code: number): boolean {
  return isUpper(code) || isLower(code);
}

function isUpper(code: number): boolean {
  return code >= 0x41 && code <= 0x5a;
}

function isLower(code: number): boolean {
  return code >= 0x61 && code <= 0x7a;
}

function isSpace(code: number): boolean {
  return code === 32 || (code >= 9 && code <= 13 && code !== 11);
}

/** By letter: `\d` and similar. */
export const perlClasses: Readonly<Record<string, CharTest>> = {
  d: isDigit,
  D: (c) => !isDigit(c),
  w: isWord,
  W: (c) => !isWord(c),
  s: isSpace,
  S: (c) => !isSpace(c),
};

/** By name: `[:digit:]` and similar. */
export const posixClasses: Readonly<Record<string, CharTest>> = {
  alnum: (c) => isLetter(c) || isDigit(c),
  alpha: isLetter,
  ascii: (c) => c < 0x80,
  blank: (c) => c === 32 || c === 9,
  cntrl: (c) => c < 32 || c === 127,
  digit: isDigit,
  graph: (c) => c > 32 && c < 127,
  lower: isLower,
  print: (c) => c >= 32 && c < 127,
  punct: (c) => c > 32 && c < 127 && !isLetter(c) && !isDigit(c),
  space: (c) => isSpace(c) || c === 11,
  upper: isUpper,
  word: isWord,
  xdigit: (c) => isDigit(c) || (c >= 0x41 && c <= 0x46) || (c >= 0x61 && c <= 0x66),
};

/**
 * Test for a Unicode category or script, with JavaScript's tables. Undefined if the name is unknown. A single class and a
 * single character cannot backtrack.
 */
export function unicodeClass(name: string): CharTest | undefined {
  if (name === "Any") return () => true;
  for (const property of [`gc=${name}`, `sc=${name}`]) {
    try {
      const expression = new RegExp(`^\\p{${property}}$`, "u");
      return (code) => expression.test(String.fromCodePoint(code));
    } catch {
      // Unknown as a category: try it as a script.
    }
  }
  return undefined;
}
