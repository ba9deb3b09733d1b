import { expect, test } from "vitest";
import { wrap } from "./text.ts";

test.each([
  [5, ["aa bb", "cc", "longest", "d"]],
  [4, ["aa", "bb", "cc", "longest", "d"]],
  [9, ["aa bb cc", "longest d"]],
])("lines of at most %i characters, but for longer words", (width, lines) => {
  expect(wrap("aa bb cc longest d", width)).toEqual(lines);
});

test("the indent counts towards the width", () => {
  expect(wrap("aa bb cc dd", 7, "  ", 1)).toEqual(["  aa bb", "   cc", "   dd"]);
});
