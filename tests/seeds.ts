/**
 * Shifts the seeds of all simulated tests: `SEED_SHIFT=3 npm test`. A test that fails with a shift has found a fault of the product,
 * or asserts a figure that only one seed gives. The same shift repeats the failure.
 */
import { afterAll, beforeAll, onTestFinished, TestRunner } from "vitest";
import { Rng } from "../packages/core/src/util/rng.ts";

const text = process.env.SEED_SHIFT || "0";
if (!/^\d{1,6}$/.test(text)) throw new Error(`SEED_SHIFT must be a whole number from 0 to 999999, not "${text}"`);
export const seedShift = Number(text);

const original = Rng.prototype.uint32;
// An odd factor maps the 32-bit integers onto themselves, so the draws stay uniform.
const factor = new Rng(seedShift).uint32() | 1;

function shifted(this: Rng): number {
  return Math.imul(original.call(this), factor) >>> 0;
}

/** Gives every generator another sequence for the same seed, if `SEED_SHIFT` is set. */
export function shiftSeeds(): void {
  if (seedShift !== 0) Rng.prototype.uint32 = shifted;
}

function restoreSeeds(): void {
  if (seedShift !== 0) Rng.prototype.uint32 = original;
}

/** Exempts the calling file, suite or test from the shift. Only for recorded histories and for reproductions of one seed. */
export function fixedSeeds(): void {
  if (TestRunner.getCurrentTest()) {
    restoreSeeds();
    onTestFinished(shiftSeeds);
  } else {
    beforeAll(restoreSeeds);
    afterAll(shiftSeeds);
  }
}
