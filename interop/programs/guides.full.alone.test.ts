/**
 * Runs the first programs of two guides as printed, against the built package in `dist`.
 * Runs alone: the owner of a key has 500 ms to answer a read of the cache, and 250 ms to count a hit.
 */
import { test } from "vitest";
import { checkFirstProgram } from "./first-programs.ts";

test.each(["cache", "rate-limit"])("the first program of %s.md prints what the guide shows", checkFirstProgram);
