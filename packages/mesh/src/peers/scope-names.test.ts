import { expect, test } from "vitest";
import { zoneOf } from "./scope-names.ts";

test("the zone is the part of a name after the last dot", () => {
  expect(["web-1.eu", "a.b.eu", "eu", "web-1.", "web-1.é"].map(zoneOf)).toEqual([
    "eu",
    "eu",
    undefined,
    undefined,
    undefined,
  ]);
});
