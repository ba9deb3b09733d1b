import { expect, test } from "vitest";
import { nearest } from "./nearest.ts";

test.each([
  ["a missing letter", "gosipNodes", "gossipNodes"],
  ["a surplus letter", "gosssipNodes", "gossipNodes"],
  ["a wrong letter", "nane", "name"],
  ["another case", "PROBETIMEOUTMS", "probeTimeoutMs"],
  ["the more similar of two", "probeTimeout", "probeTimeoutMs"],
  ["another word", "encryption", undefined],
])("%s: %s", (_, word, expected) => {
  expect(nearest(word, ["probeIntervalMs", "probeTimeoutMs", "gossipNodes", "name"])).toBe(expected);
});
