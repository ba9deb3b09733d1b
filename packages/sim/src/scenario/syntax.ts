/**
 * Tokens of a scenario line, read one after another. Errors state the file, the line and the expected syntax. Sets of
 * nodes are written `3`, `0..9`, `0..4,7` or `all`; every quantity needs its unit.
 */
import { editDistance } from "@hearsay/core";

/** A mistake in a scenario file. The message names the file and the line. */
export class ScenarioError extends Error {
  /** The class name. */
  override readonly name = "ScenarioError";
  /** Name of the scenario file. */
  readonly file: string;
  /** Line number of the mistake. */
  readonly line: number;

  constructor(file: string, line: number, what: string) {
    super(`${file}:${line}: ${what}`);
    this.file = file;
    this.line = line;
  }
}

interface Word {
  readonly text: string;
  readonly at: number;
}

const msOf: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };
const bytesOf: Readonly<Record<string, number>> = { B: 1, kB: 1000, MB: 1_000_000, GB: 1_000_000_000 };
/** One day: longer durations are probably mistakes. */
const maxDurationMs = 24 * 3_600_000;

export class Words {
  readonly #text: string;
  readonly #words: readonly Word[];
  readonly #fail: (what: string) => ScenarioError;
  /** Syntax of the whole command, for error messages. */
  usage = "";
  #at = 0;

  /** @param text the line without its comment */
  constructor(text: string, fail: (what: string) => ScenarioError) {
    this.#text = text;
    this.#fail = fail;
    this.#words = [...text.matchAll(/<>|[|<>]|[^\s|<>]+/g)].map((match) => ({ text: match[0], at: match.index }));
  }

  /** Creates an error for the caller to throw. */
  wrong(what: string): ScenarioError {
    return this.#fail(what);
  }

  get ended(): boolean {
    return this.#at >= this.#words.length;
  }

  /** The next word, without reading it; "" at the end. */
  get ahead(): string {
    return this.lookahead(0);
  }

  /** The word `places` after the next one. */
  lookahead(places: number): string {
    return this.#words[this.#at + places]?.text ?? "";
  }

  /** @param what the expected element, for the error message */
  next(what: string): string {
    if (this.ended) throw this.wrong(`${what} is missing: ${this.usage}`);
    return this.#words[this.#at++]!.text;
  }

  /** Takes the word if it is the next one. */
  take(word: string): boolean {
    if (this.ahead !== word) return false;
    this.#at++;
    return true;
  }

  /** Reads the word, which must be the next one. */
  need(word: string): void {
    if (this.take(word)) return;
    const found = this.ended ? "is missing" : `expected, not "${this.ahead}"`;
    throw this.wrong(`"${word}" ${found}: ${this.usage}`);
  }

  end(): void {
    if (!this.ended) throw this.wrong(`unexpected argument "${this.ahead}": ${this.usage}`);
  }

  /** The rest of the line, as written. */
  rest(what: string): string {
    if (this.ended) throw this.wrong(`${what} is missing: ${this.usage}`);
    const { at } = this.#words[this.#at]!;
    this.#at = this.#words.length;
    return this.#text.slice(at).trimEnd();
  }

  choice<T extends string>(what: string, words: readonly T[]): T {
    const word = this.next(what);
    const found = words.find((one) => one === word);
    if (found !== undefined) return found;
    throw this.wrong(`${what} must be ${listText(words)}, received "${word}"`);
  }

  integer(what: string, min: number, max: number): number {
    const word = this.next(what);
    const value = Number(word);
    if (/^\d+$/.test(word) && value >= min && value <= max) return value;
    throw this.wrong(`${what} must be an integer from ${min} to ${max}, received "${word}"`);
  }

  /** A number without a unit. */
  number(what: string, min: number, max: number): number {
    const word = this.next(what);
    const value = Number(word);
    if (/^\d+(\.\d+)?$/.test(word) && value >= min && value <= max) return value;
    throw this.wrong(`${what} must be a number from ${min} to ${max}, received "${word}"`);
  }

  /** A duration in ms. */
  duration(what: string, minMs = 0, maxMs = maxDurationMs): number {
    const word = this.next(what);
    const ms = parseDuration(word);
    if (ms === undefined) throw this.wrong(`${what} must be a duration such as 500ms, 10s or 2m, received "${word}"`);
    if (ms >= minMs && ms <= maxMs) return ms;
    throw this.wrong(`${what} must be between ${durationText(minMs)} and ${durationText(maxMs)}, received ${word}`);
  }

  /** `+5s` or `-5s`: ms without the sign, at least 1. */
  signed(what: string): number {
    const word = this.next(what);
    const ms = parseDuration(word.slice(1));
    if (ms !== undefined && ms >= 1 && ms <= maxDurationMs) return ms;
    throw this.wrong(`${what} must be a duration from ${word[0]}1ms to ${word[0]}24h, received "${word}"`);
  }

  /** `5%` or `0.05`: 0 … 1. */
  share(what: string): number {
    const word = this.next(what);
    const [, digits, percent] = /^(\d+(?:\.\d+)?)(%?)$/.exec(word) ?? [];
    // Converted from decimal text: a division by 100 would turn 7% into 0.07000000000000001.
    const value = digits === undefined ? Number.NaN : percent ? Number(`${digits}e-2`) : Number(digits);
    if (value >= 0 && value <= 1) return value;
    throw this.wrong(`${what} must be a percentage from 0% to 100%, received "${word}"`);
  }

  /** `64kB`, `1.5MB`: bytes, at least 1. */
  bytes(what: string, suffix = ""): number {
    const word = this.next(what);
    const body = word.endsWith(suffix) ? word.slice(0, word.length - suffix.length) : "";
    const [, digits, unit] = /^(\d+(?:\.\d+)?)(B|kB|MB|GB)$/.exec(body) ?? [];
    const value = digits === undefined ? 0 : Math.round(Number(digits) * bytesOf[unit!]!);
    if (value >= 1) return value;
    throw this.wrong(
      `${what} must be a number with a unit, such as 500B${suffix} or 64kB${suffix}, received "${word}"`,
    );
  }

  node(what: string, size: number): number {
    const nodes = this.nodes(what, size);
    if (nodes.length === 1) return nodes[0]!;
    throw this.wrong(`${what} must be a single node, received ${nodes.length} nodes`);
  }

  /** Node numbers in ascending order, without duplicates; at least one. */
  nodes(what: string, size: number): readonly number[] {
    const word = this.next(what);
    if (word === "all") return Array.from({ length: size }, (_, i) => i);
    const found = new Set<number>();
    for (const part of word.split(",")) {
      const [, first, last] = /^(\d+)(?:\.\.(\d+))?$/.exec(part) ?? [];
      if (first === undefined) {
        throw this.wrong(`${what} must be node numbers such as 3, 0..9, 0..4,7 or all, received "${word}"`);
      }
      const low = Number(first);
      const high = Number(last ?? first);
      if (high < low) throw this.wrong(`${what}: the range ${part} is reversed; did you mean ${high}..${low}?`);
      if (high >= size)
        throw this.wrong(`${what}: there is no node ${high}; the ${size} nodes are numbered 0..${size - 1}`);
      for (let i = low; i <= high; i++) found.add(i);
    }
    return [...found].sort((a, b) => a - b);
  }
}

/** Duration in ms; undefined for invalid text. */
export function parseDuration(text: string): number | undefined {
  const [, digits, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text) ?? [];
  return digits === undefined ? undefined : Number(digits) * msOf[unit!]!;
}

/** The shortest notation: `90s`, `2m`, `250ms`. */
export function durationText(ms: number): string {
  for (const unit of ["h", "m", "s"]) {
    if (ms >= msOf[unit]! && ms % msOf[unit]! === 0) return `${ms / msOf[unit]!}${unit}`;
  }
  return ms > 1000 ? `${Number((ms / 1000).toFixed(3))}s` : `${Number(ms.toFixed(3))}ms`;
}

/** `0..4,7`; only the number of nodes when the text would have more than `most` parts. */
export function nodesText(nodes: readonly number[], most = 6): string {
  const pieces: string[] = [];
  for (let i = 0; i < nodes.length; i++) {
    const first = nodes[i]!;
    while (i + 1 < nodes.length && nodes[i + 1] === nodes[i]! + 1) i++;
    const last = nodes[i]!;
    if (last > first + 1) pieces.push(`${first}..${last}`);
    else pieces.push(...(last > first ? [`${first}`, `${last}`] : [`${first}`]));
  }
  if (pieces.length > most) return `${nodes.length} nodes`;
  return pieces.length === 0 ? "nobody" : pieces.join(",");
}

/** `a, b or c`. */
export function listText(words: readonly string[]): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} or ${words.at(-1)}`;
}

/** `; did you mean "x"?` when a similar word exists, otherwise "". */
export function suggestionText(word: string, words: readonly string[]): string {
  const longer = words.filter((one) => word.length >= 2 && one.startsWith(word));
  const ranked = words.map((one) => ({ one, slips: editDistance(word, one) })).sort((a, b) => a.slips - b.slips);
  const near = longer.length === 1 ? longer[0] : ranked.find((one) => 3 * one.slips <= word.length + 1)?.one;
  return near === undefined ? "" : `; did you mean "${near}"?`;
}
