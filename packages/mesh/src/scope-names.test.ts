import { expect, test } from "vitest";
import { checkRegionName, checkZoneName, zoneOf } from "./scope-names.ts";

test.each([checkZoneName, checkRegionName])("%o refuses names that are malformed or learnt", (check) => {
  for (const name of ["eu-west", "a", "A_1", "automatic"]) check(name);
  for (const name of ["", "a.b", "a b", "é", "a".repeat(64), "auto", "auto-web-1"])
    expect(() => check(name)).toThrow(RangeError);
});

test("the zone is the part of a name after the last dot", () => {
  expect(["web-1.eu", "a.b.eu", "eu", "web-1.", "web-1.é"].map(zoneOf)).toEqual([
    "eu",
    "eu",
    undefined,
    undefined,
    undefined,
  ]);
});

test("the error says what is wrong with a name", () => {
  expect(() => checkZoneName("a b")).toThrow('zone name "a b": use 1 to 63 letters, digits, "-" and "_"');
  expect(() => checkRegionName("auto")).toThrow('region name "auto": levels need a name that does not change');
});
