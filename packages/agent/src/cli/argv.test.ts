import { describe, expect, test } from "vitest";
import { nearest, readWords, wordsBeforeData } from "./argv.ts";
import { type FlagSpec, UsageError } from "./spec.ts";

const FLAGS: readonly FlagSpec[] = [
  { name: "name", value: "NAME", help: "" },
  { name: "tag", value: "K=V", repeatable: true, help: "" },
  { name: "replay", help: "" },
];
const read = (...argv: string[]) => readWords(argv, FLAGS);

test.each([
  [["-name", "x"], [["name", "x"]], []],
  [["--name", "x"], [["name", "x"]], []],
  [["-name=x"], [["name", "x"]], []],
  [["--name="], [["name", ""]], []],
  [["-name", "-replay"], [["name", "-replay"]], []],
  [["-name=two\nlines"], [["name", "two\nlines"]], []],
  [
    ["-tag", "a=b=c", "--tag=d=e"],
    [
      ["tag", "a=b=c"],
      ["tag", "d=e"],
    ],
    [],
  ],
  [["-replay", "x"], [["replay", "true"]], ["x"]],
  [
    ["-replay=false", "-replay=T"],
    [
      ["replay", "false"],
      ["replay", "true"],
    ],
    [],
  ],
  [["-.5", "-0.5"], [], ["-.5", "-0.5"]],
  [["a", "-name", "x", "b", "-5"], [["name", "x"]], ["a", "b", "-5"]],
  [["-", "--", "-name", "x"], [], ["-", "-name", "x"]],
  // A public key.
  [[`-${"k".repeat(42)}`, "-name=x"], [["name", "x"]], [`-${"k".repeat(42)}`]],
])("%j", (argv, given, args) => {
  expect(read(...argv)).toEqual({ given, args });
});

test.each([
  ["false", ["0", "f", "F", "false", "FALSE", "False"]],
  ["true", ["1", "t", "T", "true", "TRUE", "True"]],
])("a switch is %s, as in Go", (value, words) => {
  expect(words.flatMap((word) => read(`-replay=${word}`).given)).toEqual(words.map(() => ["replay", value]));
});

test("with flagsFirst, the first argument ends the flags", () => {
  expect(readWords(["-name=x", "a", "-replay", "--", "-zz"], FLAGS, true)).toEqual({
    given: [["name", "x"]],
    args: ["a", "-replay", "--", "-zz"],
  });
});

test("a command's data is never taken for a flag", () => {
  const before = (...argv: string[]) => wordsBeforeData(argv, FLAGS);
  expect(before("-name", "x", "deploy", "-h")).toEqual(["-name", "x"]);
  expect(before("-name=x", "-replay", "-h")).toEqual(["-name=x", "-replay", "-h"]);
  expect(before("-replay", "deploy", "-h")).toEqual(["-replay"]);
  expect(before("-name=x", "deploy", "-h")).toEqual(["-name=x"]);
  expect(before("--", "-v")).toEqual([]);
});

test.each([
  // One error in at least three letters: a swap, a missing, a surplus or a wrong letter.
  ["trt", "rtt"],
  ["rt", "rtt"],
  ["rttt", "rtt"],
  ["rtx", "rtt"],
  ["tr", undefined],
  // Two errors in six letters, but not in five.
  ["memxrs", "members"],
  ["evxxt", undefined],
  // The beginning of a single word. One letter says too little.
  ["ev", "event"],
  ["me", "members"],
  ["m", undefined],
  ["st", undefined],
])("%s is taken for %s", (word, meant) => {
  expect(nearest(word, ["state", "stop", "members", "rtt", "event"])).toBe(meant);
});

describe("refused", () => {
  test.each([
    [["-nmae", "x"], "unknown flag -nmae; did you mean -name?"],
    [["-rep"], "unknown flag -rep; did you mean -replay?"],
    [["-zzzzzz"], /^unknown flag -zzzzzz$/],
    [["-name"], "-name requires a value: -name=NAME"],
    [["-replay=maybe"], "-replay is a boolean flag"],
  ])("%j", (argv, message) => {
    expect(() => read(...argv)).toThrow(message);
    expect(() => read(...argv)).toThrow(UsageError);
  });
});
