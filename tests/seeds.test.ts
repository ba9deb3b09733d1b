import { Rng } from "@hearsay/core";
import { describe, expect, test } from "vitest";
import { fixedSeeds, seedShift } from "./seeds.ts";

const isShifted = () => new Rng(1).uint32() !== 573063952;

test("a test with fixed seeds draws the recorded sequence", () => {
  fixedSeeds();
  expect(isShifted()).toBe(false);
});

describe("a suite with fixed seeds", () => {
  fixedSeeds();
  test("draws the recorded sequence", () => expect(isShifted()).toBe(false));
});

test("later tests draw another sequence exactly if SEED_SHIFT is set", () => {
  expect(isShifted()).toBe(seedShift !== 0);
});
