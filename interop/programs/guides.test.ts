/** Runs the first program of each guide as printed, against the built package in `dist`. See also `guides.full.alone.test.ts`. */
import { test } from "vitest";
import { checkFirstProgram } from "./first-programs.ts";

const guides = [
  // One line for each guide.
  "members",
  "service-registry",
  "channels",
  "counters",
  "replicated-state",
  "start-and-shutdown",
  "requests",
  "sharding",
  "scheduled-jobs",
  "socket-io",
];

test.each(guides)("the first program of %s.md prints what the guide shows", checkFirstProgram);
