import { expect, test } from "vitest";
import { duration, shortfall } from "./phrases.ts";

const rowsOf = (cells: readonly (number | null)[]) => cells.map((cell) => ({ cell }));

test.each([
  [[12_345.6, 0.123_45, 9], "0.123 to 12346 s"],
  [[2, 2.001], "2 s"],
  [[2, null], "2 s (in some cases longer than the run)"],
  [[null, Number.POSITIVE_INFINITY], "longer than the run"],
])("the times %j take %s", (cells, text) => {
  expect(duration(rowsOf(cells), "cell", "s")).toBe(text);
});

test("failures are mentioned only if there are any", () => {
  expect(shortfall(rowsOf([0, 0]), "cell", "Missed")).toEqual([]);
  expect(shortfall(rowsOf([1, 0, 2]), "cell", "Missed")).toEqual(["Missed: 3."]);
});
