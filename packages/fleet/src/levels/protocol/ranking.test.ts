import { expect, test } from "vitest";
import { rankOf, scoreOf, senderKeyOf } from "./ranking.ts";

test("all versions compute the same scores: bridges of different versions must agree on the first one", () => {
  expect([scoreOf("web-1.eu", 0), scoreOf("web-2.eu", 0), scoreOf("web-1.eu", 7), scoreOf("é", 0)]).toEqual([
    4260506740, 3397845388, 5528355, 3136788073,
  ]);
});

test("the rank is the number of names with a higher score, up to the limit", () => {
  const names = Array.from({ length: 20 }, (_, i) => `web-${i}`);
  const sorted = names.toSorted((a, b) => scoreOf(b, 3) - scoreOf(a, 3));
  expect(sorted.map((name) => rankOf(name, names, 3))).toEqual(names.map((_, i) => i));
  expect(sorted.map((name) => rankOf(name, names, 3, 2))).toEqual(names.map((_, i) => Math.min(i, 2)));
});

test("the key of a sender is the same in all versions, and never 0", () => {
  expect([senderKeyOf("web-1.eu"), senderKeyOf("web-2.eu")]).toEqual([4260506740 >>> 11, 3397845388 >>> 11]);
  // A score below 2^11.
  expect([scoreOf("n697114", 0), senderKeyOf("n697114")]).toEqual([1878, 1]);
});
