/**
 * Compiles a parsed pattern to a small program, and runs it with a set of positions instead of a single one (Thompson's
 * construction; Russ Cox, "Regular Expression Matching Can Be Simple And Fast").
 */
import { type CharTest, isWord } from "./character-classes.ts";
import { type Assertion, PatternFault, type StepMeter, type Tree } from "./pattern-parser.ts";

/** Limit of instructions, which bounds the time for one code point of text. */
const maxProgram = 2000;
/** Limit of compiled tree nodes, each repetition counted, which bounds the time to compile. */
const maxWork = 20_000;
/** Cost of compiling a tree node: steps. */
const nodeCost = 4;

const Op = { match: 0, char: 1, assert: 2, split: 3, jump: 4 } as const;

/** Instructions, stored in columns. `x` and `y` are targets of split and jump, or an index into `tests` or `assertions`. */
export class Program {
  readonly ops: number[] = [];
  readonly x: number[] = [];
  readonly y: number[] = [];
  readonly tests: CharTest[] = [];
  /** Cost of each of `tests`: steps. */
  readonly costs: number[] = [];
  readonly assertions: Assertion[] = [];
  readonly #meter: StepMeter;
  #work = 0;

  /** Compiles a parsed pattern. Throws PatternFault if it is too large, or if `meter` ran out of steps. */
  constructor(tree: Tree, meter: StepMeter) {
    this.#meter = meter;
    this.#emit(tree);
    this.#add(Op.match, 0, 0);
  }

  #emit(tree: Tree): void {
    if (++this.#work > maxWork || (this.#meter.left -= nodeCost) < 0) throw new PatternFault("too large");
    switch (tree.type) {
      case "char":
        this.#add(Op.char, this.tests.push(tree.test) - 1, 0);
        this.costs.push(tree.cost);
        return;
      case "assert":
        this.#add(Op.assert, this.assertions.push(tree.assertion) - 1, 0);
        return;
      case "sequence":
        for (const part of tree.parts) this.#emit(part);
        return;
      case "choice":
        this.#emitChoice(tree.parts);
        return;
      case "repeat":
        this.#emitRepeat(tree.part, tree.min, tree.max);
        return;
    }
  }

  #emitChoice(parts: readonly Tree[]): void {
    const exits: number[] = [];
    for (const [i, part] of parts.entries()) {
      if (i === parts.length - 1) this.#emit(part);
      else {
        const split = this.#add(Op.split, this.ops.length + 1, 0);
        this.#emit(part);
        exits.push(this.#add(Op.jump, 0, 0));
        this.y[split] = this.ops.length;
      }
    }
    for (const exit of exits) this.x[exit] = this.ops.length;
  }

  #emitRepeat(part: Tree, min: number, max: number): void {
    for (let i = 0; i < min; i++) this.#emit(part);
    if (max === Number.POSITIVE_INFINITY) {
      const split = this.#add(Op.split, this.ops.length + 1, 0);
      this.#emit(part);
      this.#add(Op.jump, split, 0);
      this.y[split] = this.ops.length;
      return;
    }
    const splits: number[] = [];
    for (let i = min; i < max; i++) {
      splits.push(this.#add(Op.split, this.ops.length + 1, 0));
      this.#emit(part);
    }
    for (const split of splits) this.y[split] = this.ops.length;
  }

  #add(op: number, x: number, y: number): number {
    if (this.ops.length >= maxProgram) throw new PatternFault("too large");
    this.x.push(x);
    this.y.push(y);
    return this.ops.push(op) - 1;
  }
}

/**
 * Runs the program: whether it matches anywhere in `text`. Keeps the set of all positions that it can be in after each code
 * point; `seen` prevents entering a position twice. Below zero steps the result is false.
 */
export function run(program: Program, text: string, meter: StepMeter): boolean {
  const { ops, x, y, tests, costs, assertions } = program;
  // Allocating the arrays costs time even for a short text.
  if ((meter.left -= 16 + (ops.length >> 2)) < 0) return false;
  const seen = new Int32Array(ops.length).fill(-1);
  const stack: number[] = [];
  let places: number[] = [];
  let at = 0;
  let before = -1;
  for (let step = 0; ; step++) {
    const code = text.codePointAt(at) ?? -1;
    // Not anchored: a match may also begin here.
    places.push(0);
    const waiting: number[] = [];
    if ((meter.left -= places.length) < 0) return false;
    for (const place of places) {
      stack.push(place);
      while (stack.length > 0) {
        const i = stack.pop()!;
        if (seen[i] === step) continue;
        seen[i] = step;
        meter.left--;
        switch (ops[i]) {
          case Op.match:
            return true;
          case Op.char:
            waiting.push(i);
            break;
          case Op.assert:
            if (holds(assertions[x[i]!]!, before, code)) stack.push(i + 1);
            break;
          case Op.split:
            stack.push(y[i]!, x[i]!);
            break;
          default:
            stack.push(x[i]!);
        }
      }
    }
    if (code < 0) return false;
    places = [];
    for (const i of waiting) {
      if ((meter.left -= costs[x[i]!]!) < 0) return false;
      if (tests[x[i]!]!(code)) places.push(i + 1);
    }
    before = code;
    at += code > 0xffff ? 2 : 1;
  }
}

/** @param before, after code points around the position; -1 at an end of the text */
function holds(assertion: Assertion, before: number, after: number): boolean {
  switch (assertion) {
    case "text-start":
      return before < 0;
    case "text-end":
      return after < 0;
    case "line-start":
      return before < 0 || before === 10;
    case "line-end":
      return after < 0 || after === 10;
    case "word":
      return isWord(before) !== isWord(after);
    case "not-word":
      return isWord(before) === isWord(after);
  }
}
