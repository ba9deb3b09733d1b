import { expect, it } from "vitest";
import { History } from "./history.ts";

it("a trace has the latest events of both members, in order of time", () => {
  const history = new History();
  expect(history.about("a", "b")).toEqual([]);
  for (let i = 1; i <= 20; i++) history.note(1000 * i, "a", "b", "dead", i);
  history.note(19_000, "a", "c", "dead", 1);
  history.fault(18_500, "*", "cut", "a > b");
  const lines = history.about("a", "b");
  expect(lines).toHaveLength(18);
  expect([lines[0], lines[1], lines[15], lines[17]]).toEqual([
    "   time, s  node  about  what   inc  detail",
    "     5.000  a     b      dead     5",
    "    18.500  *     *      cut         a > b",
    "    20.000  a     b      dead    20",
  ]);
  // With many events of every kind, it stays readable.
  for (let i = 0; i < 20; i++) {
    for (const node of ["a", "b", "*"]) history.fault(30_000 + i, node, "stall");
    history.note(30_000 + i, "b", "b", "alive", 30);
  }
  expect(history.about("a", "b")).toHaveLength(1 + 48);
});
