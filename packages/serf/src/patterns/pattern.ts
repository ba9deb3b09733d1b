/**
 * Regular expressions for tag filters, in the RE2 syntax that Go peers use. Matching takes time proportional to the length of
 * the pattern times the length of the text. JavaScript's own engine is unsafe here: filters come from the network, and a pattern of
 * forty bytes can make a backtracking engine run for hours.
 *
 * `pattern-parser.ts` parses a pattern to a tree, `pattern-program.ts` compiles and runs it. The result is only whether there is
 * a match. So there are no captures, and greedy and lazy repetition are the same.
 *
 * Differences from Go: case folding knows one upper and one lower form of a letter. Text is matched by code point.
 */
import { Parser, PatternFault, type StepMeter } from "./pattern-parser.ts";
import { Program, run } from "./pattern-program.ts";

/** Longest accepted pattern: UTF-16 units, the default size of a whole query. Longer ones count as invalid. */
export const maxPatternLength = 1024;

/** Limit of steps for one match: some milliseconds. No ordinary pattern comes near it. */
const maxSteps = 250_000;

/** A compiled pattern. */
export class Pattern {
  readonly #program: Program;

  private constructor(program: Program) {
    this.#program = program;
  }

  /**
   * Compiles a pattern. Undefined if it is invalid, too long or too large, or if `meter` ran out of steps and is below zero.
   */
  static compile(source: string, meter: StepMeter = { left: Number.POSITIVE_INFINITY }): Pattern | undefined {
    if (source.length > maxPatternLength) return undefined;
    try {
      return new Pattern(new Program(new Parser(source, meter).parse(), meter));
    } catch (error) {
      if (error instanceof PatternFault) return undefined;
      throw error;
    }
  }

  /**
   * Whether the pattern matches anywhere in `text`; it is not anchored. Also false if the match takes too many steps, or more
   * than `meter` has, which is then below zero.
   */
  test(text: string, meter?: StepMeter): boolean {
    const own: StepMeter = { left: Math.min(maxSteps, meter?.left ?? maxSteps) };
    const before = own.left;
    const found = run(this.#program, text, own);
    if (meter) meter.left -= before - own.left;
    return found;
  }
}
