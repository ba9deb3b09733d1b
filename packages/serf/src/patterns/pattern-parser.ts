/** Parser for the RE2 syntax of regular expressions. */
import { type CharTest, isWord, otherCase, perlClasses, posixClasses, unicodeClass } from "./character-classes.ts";

/** Cost of operations in steps, by measurement: a step takes at most about fifty nanoseconds. */
const Cost = { piece: 10, unicodeCompile: 8000, unicodeTest: 8, foldedTest: 6, rangesPerStep: 8 } as const;
/** RE2's limit for the numbers in {n,m}. */
const maxRepeat = 1000;

/** Counts down the remaining steps. Below zero: the budget is used up. */
export interface StepMeter {
  left: number;
}

/** The pattern is invalid or too large. */
export class PatternFault extends Error {}

export type Assertion = "text-start" | "text-end" | "line-start" | "line-end" | "word" | "not-word";
/** A parsed pattern. */
export type Tree =
  | { readonly type: "char"; readonly test: CharTest; readonly cost: number }
  | { readonly type: "assert"; readonly assertion: Assertion }
  | { readonly type: "sequence" | "choice"; readonly parts: readonly Tree[] }
  | { readonly type: "repeat"; readonly part: Tree; readonly min: number; readonly max: number };

const escapedAssertions = Object.entries<Assertion>({ A: "text-start", z: "text-end", b: "word", B: "not-word" });

interface Flags {
  fold: boolean;
  multiline: boolean;
  dotAll: boolean;
}

/** Recursive-descent parser. Its depth is bounded by the number of parentheses, and so by the length of the pattern. */
export class Parser {
  readonly #source: string;
  #at = 0;
  #flags: Flags = { fold: false, multiline: false, dotAll: false };
  readonly #meter: StepMeter;
  /** Cost of the character test being parsed: steps for each use. */
  #cost = 1;

  constructor(source: string, meter: StepMeter) {
    this.#source = source;
    this.#meter = meter;
  }

  parse(): Tree {
    const tree = this.#choice();
    if (this.#at < this.#source.length) throw new PatternFault("unexpected )");
    return tree;
  }

  #choice(): Tree {
    const parts = [this.#sequence()];
    while (this.#take("|")) parts.push(this.#sequence());
    return parts.length === 1 ? parts[0]! : { type: "choice", parts };
  }

  #sequence(): Tree {
    const parts: Tree[] = [];
    // Whether a repetition operator may follow. Flags such as `(?i)` match nothing and cannot be repeated.
    let repeatable = false;
    while (this.#at < this.#source.length) {
      const next = this.#source[this.#at]!;
      if (next === "|" || next === ")") break;
      const repeat = this.#repetition();
      if (repeat) {
        if (!repeatable) throw new PatternFault("nothing to repeat");
        parts.push({ type: "repeat", part: parts.pop()!, ...repeat });
        // RE2 refuses `a**` and `a{2}{3}`.
        repeatable = false;
        continue;
      }
      const atom = this.#atom();
      repeatable = atom !== undefined;
      if (atom) parts.push(atom);
    }
    return parts.length === 1 ? parts[0]! : { type: "sequence", parts };
  }

  #repetition(): { min: number; max: number } | undefined {
    let range: { min: number; max: number } | undefined;
    if (this.#take("*")) range = { min: 0, max: Number.POSITIVE_INFINITY };
    else if (this.#take("+")) range = { min: 1, max: Number.POSITIVE_INFINITY };
    else if (this.#take("?")) range = { min: 0, max: 1 };
    else {
      const counted = /^\{(\d{1,6})(,(\d{0,6}))?\}/.exec(this.#source.slice(this.#at));
      if (!counted) return undefined; // A brace without a valid count is a literal.
      this.#at += counted[0].length;
      const min = Number(counted[1]);
      const max = counted[2] === undefined ? min : counted[3] === "" ? Number.POSITIVE_INFINITY : Number(counted[3]);
      if (min > maxRepeat || (max !== Number.POSITIVE_INFINITY && max > maxRepeat) || min > max)
        throw new PatternFault("repeat count");
      range = { min, max };
    }
    this.#take("?"); // A lazy repetition gives the same result.
    return range;
  }

  /** Parses one atom. Undefined for flags and empty text, which match nothing. */
  #atom(): Tree | undefined {
    this.#cost = 1;
    this.#spend(Cost.piece);
    const code = this.#next();
    switch (String.fromCodePoint(code)) {
      case "(":
        return this.#group();
      case "[":
        return this.#char(this.#class());
      case ".":
        return this.#char(this.#flags.dotAll ? () => true : (c) => c !== 10);
      case "^":
        return { type: "assert", assertion: this.#flags.multiline ? "line-start" : "text-start" };
      case "$":
        return { type: "assert", assertion: this.#flags.multiline ? "line-end" : "text-end" };
      case "\\":
        return this.#escaped();
      default:
        return this.#char(this.#literal(code));
    }
  }

  #group(): Tree | undefined {
    const outer = { ...this.#flags };
    if (this.#take("?")) {
      const name = /^P?<[A-Za-z0-9_]+>/.exec(this.#source.slice(this.#at));
      if (name) this.#at += name[0].length;
      else if (!this.#setFlags()) return undefined; // `(?i)` applies until the enclosing group ends.
    }
    const inner = this.#choice();
    if (!this.#take(")")) throw new PatternFault("missing )");
    this.#flags = outer;
    return inner;
  }

  /** Parses `i-s:` or `i)` after `(?`. Returns true if a group body follows. */
  #setFlags(): boolean {
    const found = /^([imsU]*)(-([imsU]+))?([:)])/.exec(this.#source.slice(this.#at));
    if (!found || (found[4] === ")" && found[0].length === 1)) throw new PatternFault("group flags");
    this.#at += found[0].length;
    const flags = { ...this.#flags };
    for (const [letters, on] of [
      [found[1]!, true],
      [found[3] ?? "", false],
    ] as const) {
      if (letters.includes("i")) flags.fold = on;
      if (letters.includes("m")) flags.multiline = on;
      if (letters.includes("s")) flags.dotAll = on;
    }
    this.#flags = flags;
    return found[4] === ":";
  }

  #escaped(): Tree | undefined {
    for (const [letter, assertion] of escapedAssertions) if (this.#take(letter)) return { type: "assert", assertion };
    if (this.#take("Q")) return this.#quoted();
    const named = this.#namedClass();
    if (named) return this.#char(this.#folded(named));
    return this.#char(this.#literal(this.#escapedCode()));
  }

  /** Parses `\Q…\E`, a literal text. A repetition after it applies to its last character. */
  #quoted(): Tree | undefined {
    const end = this.#source.indexOf("\\E", this.#at);
    const text = this.#source.slice(this.#at, end < 0 ? undefined : end);
    this.#at = end < 0 ? this.#source.length : end + 2;
    if (text === "") return undefined;
    const parts = [...text].map((c): Tree => {
      this.#cost = 1;
      this.#spend(Cost.piece);
      return this.#char(this.#literal(c.codePointAt(0)!));
    });
    const repeat = this.#repetition();
    if (repeat) parts.push({ type: "repeat", part: parts.pop()!, ...repeat });
    return { type: "sequence", parts };
  }

  /** Parses the letter of `\d`, `\W`, `\pL`, `\P{Greek}` and similar classes. Undefined if it is none of them. */
  #namedClass(): CharTest | undefined {
    const rest = this.#source.slice(this.#at);
    const perl = perlClasses[rest[0] ?? ""];
    if (perl) {
      this.#at++;
      return perl;
    }
    const property = /^([pP])(?:\{(\^?)([A-Za-z_]+)\}|([A-Z]))/.exec(rest);
    if (!property) return undefined;
    this.#at += property[0].length;
    this.#spend(Cost.unicodeCompile);
    this.#cost += Cost.unicodeTest;
    const test = unicodeClass(property[3] ?? property[4]!);
    if (!test) throw new PatternFault("property");
    const negated = (property[1] === "P") !== (property[2] === "^");
    return negated ? (c) => !test(c) : test;
  }

  /** Parses the character after a backslash and returns the escaped code point. */
  #escapedCode(): number {
    const rest = this.#source.slice(this.#at);
    const hex = /^x(?:\{([0-9A-Fa-f]{1,8})\}|([0-9A-Fa-f]{2}))/.exec(rest);
    if (hex) {
      this.#at += hex[0].length;
      const code = Number.parseInt(hex[1] ?? hex[2]!, 16);
      if (code > 0x10ffff) throw new PatternFault("escape");
      return code;
    }
    // RE2 has no back-references, so `\1` is invalid; `\12` and `\012` are octal.
    const octal = /^(?:0[0-7]{0,2}|[1-7][0-7]{1,2})/.exec(rest);
    if (octal) {
      this.#at += octal[0].length;
      return Number.parseInt(octal[0], 8);
    }
    const code = this.#next();
    const control = "abfnrtv".indexOf(String.fromCodePoint(code));
    if (control >= 0 && code !== 0x62) return [7, 8, 12, 10, 13, 9, 11][control]!;
    if (code === 0x5f || (code < 0x80 && !isWord(code))) return code;
    throw new PatternFault("escape");
  }

  #class(): CharTest {
    const negated = this.#take("^");
    const tests: CharTest[] = [];
    const ranges: number[] = [];
    let first = true;
    for (;;) {
      if (!first && this.#take("]")) break;
      first = false;
      const posix = /^\[:(\^?)([a-z]+):\]/.exec(this.#source.slice(this.#at));
      if (posix) {
        const test = Object.hasOwn(posixClasses, posix[2]!) ? posixClasses[posix[2]!]! : undefined;
        if (!test) throw new PatternFault("class name");
        this.#at += posix[0].length;
        this.#cost++;
        tests.push(posix[1] ? (c) => !test(c) : test);
        continue;
      }
      if (this.#source[this.#at] === "\\") {
        this.#at++;
        const named = this.#namedClass();
        if (named) {
          this.#cost++;
          tests.push(named);
          continue;
        }
        this.#at--;
      }
      const low = this.#classCode();
      let high = low;
      if (this.#source[this.#at] === "-" && this.#source[this.#at + 1] !== "]") {
        this.#at++;
        high = this.#classCode();
        if (high < low) throw new PatternFault("class range");
      }
      ranges.push(low, high);
    }
    this.#cost += Math.floor(ranges.length / 2 / Cost.rangesPerStep);
    const inside = this.#folded((code) => {
      for (let i = 0; i < ranges.length; i += 2) if (code >= ranges[i]! && code <= ranges[i + 1]!) return true;
      for (const test of tests) if (test(code)) return true;
      return false;
    });
    return negated ? (code) => !inside(code) : inside;
  }

  #classCode(): number {
    const code = this.#next();
    return code === 0x5c ? this.#escapedCode() : code;
  }

  #literal(wanted: number): CharTest {
    return this.#folded((code) => code === wanted);
  }

  #folded(test: CharTest): CharTest {
    if (!this.#flags.fold) return test;
    this.#cost = 3 * this.#cost + Cost.foldedTest;
    return (code) => test(code) || test(otherCase(code, "lower")) || test(otherCase(code, "upper"));
  }

  #char(test: CharTest): Tree {
    return { type: "char", test, cost: this.#cost };
  }

  #spend(steps: number): void {
    this.#meter.left -= steps;
    if (this.#meter.left < 0) throw new PatternFault("too costly");
  }

  #take(char: string): boolean {
    if (this.#source[this.#at] !== char) return false;
    this.#at++;
    return true;
  }

  #next(): number {
    const code = this.#source.codePointAt(this.#at);
    if (code === undefined) throw new PatternFault("ends too soon");
    this.#at += code > 0xffff ? 2 : 1;
    return code;
  }
}
