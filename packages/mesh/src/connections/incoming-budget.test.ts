/** The budget for incoming frames admits links in order, and gets all its bytes back. */
import { expect, test } from "vitest";
import { IncomingBudget } from "./incoming-budget.ts";

test("a small frame does not overtake a waiting one", () => {
  const budget = new IncomingBudget(100);
  budget.begin(1, 60);
  budget.begin(2, 60);
  budget.begin(3, 10);
  expect([1, 2, 3].map((id) => budget.isWaiting(id))).toEqual([false, true, true]);
  budget.end(1);
  expect(budget.resumed).toEqual([2, 3]);
});

test.each([
  { order: [1, 2, 3], resumed: [2, 3] },
  { order: [2, 1, 3], resumed: [3] },
  { order: [3, 2, 1], resumed: [] },
])("links that close in the order $order leave the whole budget free", ({ order, resumed }) => {
  const budget = new IncomingBudget(100);
  for (const id of [1, 2, 3]) budget.begin(id, 60);
  for (const id of order) budget.end(id);
  expect(budget.resumed).toEqual(resumed);
  budget.begin(4, 100);
  budget.begin(5, 1);
  expect([4, 5].map((id) => budget.isWaiting(id))).toEqual([false, true]);
});
