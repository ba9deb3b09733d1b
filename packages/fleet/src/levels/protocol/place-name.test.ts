import { expect, test } from "vitest";
import { checkPlaceName } from "./place-name.ts";

test.each(["zone", "region"] as const)("the name of a %s must be well-formed and not learnt", (what) => {
  for (const name of ["eu-west", "a", "A_1", "automatic"]) checkPlaceName(what, name);
  for (const name of ["", "a.b", "a b", "é", "a".repeat(64), "auto", "auto-web-1"])
    expect(() => checkPlaceName(what, name)).toThrow(RangeError);
});

test("the error says what is wrong with a name", () => {
  expect(() => checkPlaceName("zone", "a b")).toThrow(
    'the zone name must be 1 to 63 letters, digits, "-" or "_", received "a b"',
  );
  expect(() => checkPlaceName("region", "auto")).toThrow(
    'the region name must be a fixed name when zones are connected, received "auto"',
  );
});
